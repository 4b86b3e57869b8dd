import { timingSafeEqual } from 'node:crypto';

/** Compares a secret, so that the time it takes doesn't tell how much of a guess was right. */
export function isEqualInConstantTime(actual: string, expected: string): boolean {
  const [a, b] = [Buffer.from(actual), Buffer.from(expected)];
  return a.length === b.length && timingSafeEqual(a, b);
}
