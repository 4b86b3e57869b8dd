import { seconds } from '../../core/time.ts';

/** These are shorter than in a container, because a developer waits for each crashed job and each reload. */
export const workerTimes = {
  leaseDuration: seconds(20),
  shutdownTimeout: seconds(3),
  /** A worker that has not shut down after this time is killed. Its code probably blocks the event loop. */
  killTimeout: seconds(15),
  restartDelay: seconds(2),
} as const;
