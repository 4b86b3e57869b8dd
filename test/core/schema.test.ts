import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import * as mini from 'zod/mini';
import * as z3 from 'zod/v3';
import { formatIssues, runSchema, type Schema } from '../../lib/core/values/schema.ts';

describe('running a schema', () => {
  const toCents = (euros: number) => euros * 100;
  const fail = () => expect.unreachable('the later branch has run');

  it.each<[string, Schema<unknown, unknown>]>([
    ['Zod 4', z.union([z.number().transform(toCents), z.number().transform(fail)])],
    ['Zod 3', z3.union([z3.number().transform(toCents), z3.number().transform(fail)])],
    ['Zod Mini', mini.union([mini.pipe(mini.number(), mini.transform(toCents)), mini.number()])],
  ])('takes the first branch that matches in a union of %s', async (_, schema) => {
    expect(await runSchema(schema, 5)).toEqual({ value: 500 });
  });

  it('calls an asynchronous transform of Zod 4 once', async () => {
    const convert = vi.fn(async (euros: number) => toCents(euros));

    expect(await runSchema(z.number().transform(convert), 5)).toEqual({ value: 500 });
    expect(convert).toHaveBeenCalledOnce();
  });

  const refuse = async () => false;

  it.each<[string, Schema<unknown, unknown>]>([
    ['Zod 4, in a union', z.union([z.number().refine(refuse, 'no'), z.string()])],
    ['Zod 3', z3.number().refine(refuse, 'no')],
    ['Zod Mini', mini.number().check(mini.refine(refuse, 'no'))],
    [
      'Zod 4, beside another',
      z
        .number()
        .refine(async () => true)
        .refine(refuse, 'no'),
    ],
  ])('returns the issue of an asynchronous check of %s', async (_, schema) => {
    expect(await runSchema(schema, 5)).toMatchObject({ issues: [{ message: 'no' }] });
  });
});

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
