import { describe, expect, it } from 'vitest';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { randomContract } from '../support/contract/random.contract.ts';
import { testTime } from '../support/job-rows.ts';

randomContract('SeededRandom', () => {
  const clock = new VirtualClock(testTime(0));
  return {
    random: new SeededRandom(7, clock),
    async pass() {
      clock.step(testTime(clock.now() - testTime(0) + 1));
    },
  };
});

describe('SeededRandom', () => {
  const drawValues = (seed: number) => {
    const random = new SeededRandom(seed, new VirtualClock(testTime(0)));
    return Array.from({ length: 5 }, () => [random.fraction(), random.ulid()]);
  };

  it('returns the same values for the same seed, and different ones for another', () => {
    expect(drawValues(1)).toEqual(drawValues(1));
    expect(drawValues(1)).not.toEqual(drawValues(2));
  });

  it('eventually picks every item of a list, and nothing from an empty list', () => {
    const random = new SeededRandom(1, new VirtualClock(testTime(0)));

    const picked = Array.from({ length: 200 }, () => random.oneOf(['a', 'b', 'c']));

    expect(new Set(picked)).toEqual(new Set(['a', 'b', 'c']));
    expect(random.oneOf([])).toBeUndefined();
  });
});
