import type { Duration } from '../../lib/core/time.ts';
import type { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { advanceTo } from '../support/sqs-events.ts';

/** Advances the clock, and lets pending promises run after each alarm. */
export const advanceClock = (clock: VirtualClock, duration: Duration): Promise<void> =>
  advanceTo(clock, clock.now() + duration);
