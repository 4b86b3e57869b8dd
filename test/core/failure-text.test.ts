import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { FailureFacts } from '../../lib/core/failures/failure.ts';
import { permanent } from '../../lib/core/failures/failure.ts';
import {
  createFailureText,
  describeError,
  redactMessage,
} from '../../lib/core/failures/failure-text.ts';
import { countBytes } from '../../lib/core/values/json.ts';
import { catchError } from '../support/catch-error.ts';

describe('the description of an error', () => {
  it.each(['s3cret', '{"card": s3cret}', `${'[1, '.repeat(50)}s3cret`, '"s3cret" "more"'])(
    'does not quote the invalid JSON %j',
    (text) => {
      const description = describeError(catchError(() => JSON.parse(text)));

      expect(description).toMatch(
        /^SyntaxError: Unexpected .* not valid JSON|^SyntaxError: .*JSON at/,
      );
      expect(description).not.toMatch(/s3c|card/);
    },
  );

  it('names the fields that a schema rejected, but not their values', () => {
    const Order = v.object({ email: v.pipe(v.string(), v.email()), total: v.number() });
    const error = catchError(() => v.parse(Order, { email: 's3cret', total: 's3cret' }));

    expect(describeError(error)).toBe(
      'ValiError: email: Invalid email; total: Invalid type: Expected number',
    );
  });

  it('contains only the message, or only the type of a value that is not an error', () => {
    const error = Object.assign(new RangeError('too "far"'), { issues: 's3cret', body: 's3cret' });

    expect(redactMessage(error)).toBe('too "far"');
    expect(describeError('s3cret')).toBe('a thrown value must be an Error, got string');
    expect(describeError(null)).toBe('a thrown value must be an Error, got null');
  });
});

describe('the text of a failure', () => {
  it('has its code, message and facts', () => {
    const failure = permanent('no-total', 'total is missing', { facts: { order: 7, isNew: true } });

    expect(createFailureText(failure)).toEqual({
      code: 'no-total',
      expected: true,
      message: 'total is missing',
      facts: { order: 7, isNew: true },
    });
  });

  it('is truncated to 4 KB without splitting a character', () => {
    const facts = { all: 'x'.repeat(1_000_000) };
    const text = createFailureText(permanent('c'.repeat(999), 'ü'.repeat(1_000_000), { facts }));

    expect(countBytes(JSON.stringify(text))).toBeLessThanOrEqual(4_096);
    expect(text.message).toMatch(/^ü+ …$/);
    expect(text.facts).toEqual({ notStored: expect.stringMatching(/4096 bytes .* got 1\d{6}/) });
  });

  it('keeps the good facts, and says why the others are missing', () => {
    const facts = {
      id: 7n,
      lines: [{ sku: 'a' }],
      none: undefined,
      tiny: 1e-200,
      ratio: Number.NaN,
      seen: { ids: new Set(['s3cret']) },
      get broken() {
        throw new Error('s3cret');
      },
    } as unknown as FailureFacts;

    expect(createFailureText(permanent('odd', 'odd facts', { facts }))).toStrictEqual({
      code: 'odd',
      expected: true,
      message: 'odd facts',
      facts: {
        id: '7',
        lines: [{ sku: 'a' }],
        tiny: '1e-200',
        ratio: expect.stringContaining('facts.ratio is NaN'),
        seen: expect.stringContaining('facts.seen.ids is an instance of Set'),
        broken: expect.stringContaining('facts.broken throws an error'),
      },
    });
  });

  it.each<[unknown, object]>([
    [new Map([['a', 1]]), { notStored: expect.stringContaining('facts is an instance of Map') }],
    [new Error('s3cret'), { notStored: expect.stringContaining('facts is an instance of Error') }],
    [
      Object.assign(new Error('s3cret'), { config: { token: 's3cret' } }),
      { notStored: expect.stringContaining('facts is an instance of Error') },
    ],
    [
      new Proxy({}, { ownKeys: () => JSON.parse('') }),
      { notStored: expect.stringContaining('reading them throws') },
    ],
    ['a text', { value: 'a text' }],
    [{ '': 1 }, { '""': 1 }],
    [{ query: Object.assign(Object.create(null), { a: 1 }) }, { query: { a: 1 } }],
  ])('survives odd facts: %#', (facts, expected) => {
    const failure = permanent('odd', 'odd facts', { facts: facts as FailureFacts });

    expect(createFailureText(failure).facts).toEqual(expected);
  });
});
