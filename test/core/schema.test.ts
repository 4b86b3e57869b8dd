import { describe, expect, it } from 'vitest';
import { formatIssues } from '../../lib/core/values/schema.ts';

describe('formatting the issues of a schema', () => {
  it.each([
    [
      'Valibot',
      'Invalid type: Expected number but received "s3cret"',
      'Invalid type: Expected number',
    ],
    ['Valibot', 'Invalid email: Received "s3cret, with\nlines"', 'Invalid email'],
    [
      'Zod',
      "Invalid enum value. Expected 'a' | 'b', received 's3cret'",
      "Invalid enum value. Expected 'a' | 'b'",
    ],
    ['ArkType', 'must be an email address (was "s3cret")', 'must be an email address'],
    ['Effect', 'Expected string, actual 50033', 'Expected string'],
    [
      'Yup',
      'must be a `number` type, but the final value was: `"s3cret"`.',
      'must be a `number` type',
    ],
  ])('removes the value that %s quotes: %j', (_, message, expected) => {
    expect(formatIssues([{ message, path: ['total'] }])).toBe(`total: ${expected}`);
  });

  it.each([
    'Invalid key: Expected "total" but received undefined',
    'Invalid input: expected string, received number',
    'a total is at least 1 cent',
  ])('keeps a message without a value: %j', (message) => {
    expect(formatIssues([{ message }])).toBe(message);
  });
});
