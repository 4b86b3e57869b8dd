import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { addDuration, zero } from '../../../lib/core/time.ts';
import type { Backend, Duration } from '../../../lib/index.ts';

/** Returns a backend whose clock stands still at `offset` from now, so that a busy machine can't cause a timeout. */
export function stopClock(backend: Backend, offset: Duration = zero): Backend {
  const now = addDuration(backend.clock.now(), offset);
  const clock: Backend['clock'] = {
    now: () => now,
    sleep: (duration, signal) => backend.clock.sleep(duration, signal),
    alarm: () => () => {},
  };
  return Object.assign(overrideBackend(backend, {}), { clock });
}

/** Returns a backend whose clock runs ahead by what `getOffset` returns. */
export function runAhead(backend: Backend, getOffset: () => Duration): Backend {
  const clock: Backend['clock'] = {
    now: () => addDuration(backend.clock.now(), getOffset()),
    sleep: (duration, signal) => backend.clock.sleep(duration, signal),
    alarm: (time, onAlarm) => backend.clock.alarm((time - getOffset()) as typeof time, onAlarm),
  };
  return Object.assign(overrideBackend(backend, {}), { clock });
}
