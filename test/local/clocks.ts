import type { Duration } from '../../lib/core/time.ts';
import { addDuration } from '../../lib/core/time.ts';
import type { VirtualClock } from '../../lib/local/time/virtual-clock.ts';

/** Advances the clock, and lets pending promises run after each alarm. */
export async function advanceClock(clock: VirtualClock, duration: Duration): Promise<void> {
  const end = addDuration(clock.now(), duration);
  do await flushPromises();
  while (clock.step(end));
  await flushPromises();
}

export const flushPromises = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
