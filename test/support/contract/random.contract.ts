import { describe, expect, it } from 'vitest';
import type { Random } from '../../../lib/core/ports/clock.ts';

export interface RandomFixture {
  readonly random: Random;
  /** Advances the time by at least a millisecond. */
  pass(): Promise<void>;
}

/** The tests that every {@link Random} must pass. */
export function randomContract(name: string, open: () => RandomFixture): void {
  describe(`the random contract for ${name}`, () => {
    it('returns fractions across the range from 0 to below 1', () => {
      const { random } = open();

      const tenths = Array.from({ length: 2_000 }, () => Math.floor(random.fraction() * 10));

      expect(new Set(tenths)).toEqual(new Set([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]));
    });

    it('returns unique ULIDs', () => {
      const { random } = open();

      const all = Array.from({ length: 2_000 }, () => random.ulid());

      expect(new Set(all).size).toBe(2_000);
      for (const ulid of all) expect(ulid).toMatch(/^[0-7][0-9A-HJKMNP-TV-Z]{25}$/);
    });

    it('returns ULIDs that sort by time', async () => {
      const { random, pass } = open();
      const all: string[] = [];
      for (let i = 0; i < 5; i++) {
        all.push(random.ulid());
        await pass();
      }

      expect([...all].sort()).toEqual(all);
    });
  });
}
