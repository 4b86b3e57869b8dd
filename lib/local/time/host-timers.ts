import { performance } from 'node:perf_hooks';
import timers from 'node:timers';

const { setImmediate, setTimeout } = timers;

/**
 * The real timers, so that a test's fake ones can't block the driver. A test runner may have replaced the globals
 * before this module loads, and some replace those of `node:timers` afterwards.
 */
export const hostTimers = {
  now: performance.now.bind(performance) as () => number,
  yieldToEventLoop: (): Promise<void> => new Promise((resolve) => setImmediate(resolve)),
  sleepBriefly: (pause = 1): Promise<void> => new Promise((resolve) => setTimeout(resolve, pause)),
};
