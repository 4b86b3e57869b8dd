import type { Duration, Instant } from '../time.ts';
import { elapsed } from '../time.ts';

/** The library's only source of time, so that tests can control it. */
export interface Clock {
  /** Returns this machine's time. The clocks of other machines may differ. */
  now(): Instant;
  /** Resolves after the duration, or as soon as the signal fires. Never rejects. */
  sleep(duration: Duration, signal?: AbortSignal): Promise<void>;
  /** Calls `callback` once at the given time. Returns a function that cancels it. */
  alarm(time: Instant, callback: () => void): () => void;
}

/** One `sleep` would not do, because Node's timers can fire a millisecond early. */
export async function sleepUntil(clock: Clock, time: Instant): Promise<void> {
  while (clock.now() < time) await clock.sleep(elapsed(clock.now(), time));
}

/** Returns the result of `work`, which must not reject, or `ifLate` at the deadline. The work itself goes on. */
export function waitUntil<T>(
  clock: Clock,
  deadline: Instant,
  work: Promise<T>,
  ifLate: T,
): Promise<T> {
  return new Promise((resolve) => {
    const cancelAlarm = clock.alarm(deadline, () => resolve(ifLate));
    void work.finally(cancelAlarm).then(resolve);
  });
}

/** The library's only source of randomness, for jitter and unique ids. */
export interface Random {
  /** Returns a number that is at least 0 and less than 1. */
  fraction(): number;
  /** Returns a new ULID: 26 characters that sort in the order of their creation, also within one millisecond. */
  ulid(): string;
}
