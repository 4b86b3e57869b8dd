import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../../core/ports/clock.ts';
import type { FaultGate } from '../faults/fault-gate.ts';

const callingSandbox = new AsyncLocalStorage<FaultGate>();

/** Runs a handler, so that the test's clock and `crashWorker` know which sandbox calls them. */
export function runInSandbox<T>(gate: FaultGate, callHandler: () => T): T {
  return callingSandbox.run(gate, callHandler);
}

export const findCallingSandbox = (): FaultGate | undefined => callingSandbox.getStore();

/**
 * Wraps the clock that a test gets. If a handler sleeps on it, for example in a slow mock, its sandbox is told. The
 * sandbox would otherwise look busy, and the time driver would wait for it in real time before every alarm.
 *
 * Such a sleep ends even if the sandbox is killed, as a partner finishes a request whose caller has gone.
 */
export function createTestClock(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    alarm: (time, callback) => clock.alarm(time, callback),
    async sleep(duration, signal) {
      const gate = callingSandbox.getStore();
      if (gate) gate.sleepingMocks += 1;
      await clock.sleep(duration, signal);
      if (gate) gate.sleepingMocks -= 1;
    },
  };
}
