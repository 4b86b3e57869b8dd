import type { Clock } from '../ports/clock.ts';
import { type Duration, elapsed, max, zero } from '../time.ts';

/**
 * Decides whether more work fits into an invocation, by how long the work before it took.
 *
 * With a timeout of a minute, a second message of 40 seconds would be cut off and run again, and a partner would get
 * its request twice. The first piece of work always fits. Messages, jobs and steps all use this rule.
 */
export class Pace {
  readonly #clock: Clock;
  #longest = zero;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the longest work so far would end within this time. */
  fitsInto(remaining: Duration): boolean {
    return this.#longest <= remaining;
  }

  /**
   * Runs work, and records how long it took unless it throws. Work that throws may run again in the next invocation. If
   * it counted, it would keep the work behind it from starting every time.
   */
  async measure<T>(work: () => Promise<T>): Promise<T> {
    const startedAt = this.#clock.now();
    const result = await work();
    this.#longest = max(this.#longest, elapsed(startedAt, this.#clock.now()));
    return result;
  }
}
