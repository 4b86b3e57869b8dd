import { AsyncLocalStorage } from 'node:async_hooks';
import { runUnwatched } from '../../core/failures/uncatchable.ts';
import type { Clock } from '../../core/ports/clock.ts';
import { runOutsideTransaction } from '../../jobs/client/open-transaction.ts';
import type { FaultGate } from '../faults/fault-gate.ts';

const callingSandbox = new AsyncLocalStorage<FaultGate>();

/**
 * Runs a handler so that the test's clock and `crashWorker` can find out which sandbox calls them. A sandbox is one
 * simulated Lambda execution environment or container, and its `gate` holds its state.
 */
export function runInSandbox<T>(gate: FaultGate, callHandler: () => T): T {
  // A handler inherits the async context of whatever has woken it, such as a transaction that advances the clock, or a
  // job's step that sends a message. But it is part of neither.
  const run = () => callingSandbox.run(gate, callHandler);
  return runOutsideTransaction(() => runUnwatched(run));
}

export const findCallingSandbox = (): FaultGate | undefined => callingSandbox.getStore();

/**
 * Wraps the simulated clock for use by a test. If a handler sleeps on it, for example in a slow mock, we record that in
 * the handler's sandbox. Otherwise the sandbox would look busy, and the time driver, which advances the clock, would
 * wait for the sandbox in real time before each step of the clock.
 *
 * Such a sleep ends even if the sandbox is killed, just as another service finishes a request whose caller has crashed.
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
