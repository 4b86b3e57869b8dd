import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { outageDelay, retryDelay } from '../../lib/batch/retries/delays.ts';
import type { Random } from '../../lib/core/ports/clock.ts';
import type { Duration } from '../../lib/core/time.ts';
import { hours, minutes, seconds, zero } from '../../lib/core/time.ts';
import { createTestClock, sqsRecord } from '../support/sqs-events.ts';

const policy = { baseDelay: seconds(5), maxDelay: minutes(15) };
const error = { code: 'handler-threw' };
const fixedRandom = (fraction: number) => ({ fraction: () => fraction, ulid: () => '' });
const maxRandom = fixedRandom(0.999_999);
const outageDelayAtAge = (age: number, random: Random) =>
  outageDelay({ clock: createTestClock(age), random }, { record: sqsRecord('A1') });

describe('the retry delay', () => {
  it.each([
    { attempt: 1, maximum: seconds(10) },
    { attempt: 2, maximum: seconds(20) },
    { attempt: 3, maximum: seconds(40) },
    { attempt: 7, maximum: seconds(640) },
    { attempt: 8, maximum: minutes(15) },
    { attempt: 10_000, maximum: minutes(15) },
  ])('after attempt $attempt is between half and all of $maximum ms', ({ attempt, maximum }) => {
    expect(retryDelay(attempt, error, policy, maxRandom) / maximum).toBeCloseTo(1, 4);
    expect(retryDelay(attempt, error, policy, fixedRandom(0)) / maximum).toBeCloseTo(0.5, 4);
  });

  it('grows eightfold after timeouts', () => {
    const shortest = [1, 2, 3, 10_000].map((attempt) =>
      retryDelay(attempt, { code: 'timed-out' }, policy, fixedRandom(0)),
    );

    expect(shortest).toEqual([20, 160, 450, 450].map(seconds));
  });

  it('is always longer than the grace period of a handler that timed out', () => {
    expect(retryDelay(1, error, { ...policy, baseDelay: seconds(1) }, fixedRandom(0))).toBe(
      seconds(2),
    );
    expect(outageDelayAtAge(zero, fixedRandom(0))).toBe(seconds(2));
  });

  it('is an integer between 2 seconds and maxDelay', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 2_000 }),
        fc.integer({ min: 2_000, max: hours(12) }),
        fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
        (attempt, maxDelay, fraction) => {
          const delay = retryDelay(
            attempt,
            error,
            { baseDelay: seconds(1), maxDelay: maxDelay as Duration },
            fixedRandom(fraction),
          );

          expect(Number.isInteger(delay)).toBe(true);
          expect(delay).toBeGreaterThanOrEqual(2_000);
          expect(delay).toBeLessThanOrEqual(maxDelay);
        },
      ),
    );
  });
});

describe('the delay in an outage', () => {
  it.each([
    { age: zero, maximum: minutes(1) },
    { age: minutes(59), maximum: minutes(1) },
    { age: hours(1), maximum: minutes(5) },
    { age: hours(23), maximum: minutes(5) },
  ])(
    'is at most $maximum ms for a message that was first received $age ms ago',
    ({ age, maximum }) => {
      expect(outageDelayAtAge(age, maxRandom) / maximum).toBeCloseTo(1, 4);
    },
  );
});
