// Tells a generated default, such as a random id or the current time, from a constant one.

import type { DefaultShape } from './schema-shape.ts';

/** Enough to miss the toss of a coin only once in two billion times. */
const sampleCount = 32;

/** Matches a recent or future time: a date such as 2027-01-05 or 20270105, or seconds or milliseconds since 1970. */
const timePattern =
  /(?<![\da-z])(?:20(?:2[6-9]|[3-9]\d)(?:-[01]\d|[01]\d[0-3]\d)|(?:1[7-9]|2\d)\d{8}(?:\d{3})?)(?![\da-z])/i;

/**
 * Zod doesn't reveal whether a default is a function, so we go by its values. A clock may return the same value for a
 * whole day, which is why a time counts too. We don't look for one in a URL, which is constant and may be a secret.
 *
 * @param sample - a result of `shape.create()`
 */
export function isGenerator(shape: DefaultShape, sample: unknown): boolean {
  if (shape.isConstant) return false;
  if (sample instanceof Promise) return true;
  const first = formatSample(sample);
  if (timePattern.test(first) && !first.includes('://')) return true;
  for (let count = 1; count < sampleCount; count++)
    if (formatSample(shape.create()) !== first) return true;
  return false;
}

/** Returns a default as JSON, or an empty string if it has none. */
export function formatSample(value: unknown): string {
  return JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}n` : part)) ?? '';
}
