// How values travel between the processes of `lanekeeper dev`. The format is private, so both sides need the same
// version.
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'devalue';
import { Failure, isFailure, transient } from '../../core/failures/failure.ts';
import { LongDecimal } from '../../core/values/dynamodb-number.ts';
import { isBytes } from '../../core/values/json.ts';

export const versionHeader = 'lanekeeper-version';

export function readVersion(): string {
  return JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'))
    .version;
}

/** Returns one line of text. Unlike JSON, it keeps `undefined`, bigints, bytes, long decimals and failures. */
export function encode(value: unknown): string {
  return stringify(value, {
    Bytes: (part) => isBytes(part) && [Buffer.from(part).toString('base64')],
    LongDecimal: (part) => part instanceof LongDecimal && part.text,
    Failure: (part) => isFailure(part) && { ...part },
    Entries: (part) => needsEntries(part) && Object.entries(part),
  });
}

export function decode<Value>(text: string): Value {
  return parse(text, {
    Bytes: ([base64]) => new Uint8Array(Buffer.from(base64, 'base64')),
    LongDecimal: (digits) => new LongDecimal(digits),
    Failure: ({ code, message, ...init }) => new Failure(code, message, init),
    Entries: Object.fromEntries,
  });
}

/** A row may have a field named `__proto__`, or an instance of the user's class. devalue refuses both. */
function needsEntries(value: unknown): value is object {
  if (Object.prototype.toString.call(value) !== '[object Object]') return false;
  return (
    Object.getPrototypeOf(value) !== Object.prototype || Object.hasOwn(value as object, '__proto__')
  );
}

type Answer =
  | { readonly kind: 'returned'; readonly value: unknown }
  | { readonly kind: 'threw'; readonly failure: Failure };

/** Runs a call for another process, and encodes what it returns or throws. */
export async function encodeAnswer(call: () => unknown): Promise<string> {
  try {
    return encode({ kind: 'returned', value: await call() } satisfies Answer);
  } catch (error) {
    const failure = isFailure(error) ? error : transient('unexpected-error', String(error));
    return encode({ kind: 'threw', failure } satisfies Answer);
  }
}

/** @throws the Failure that the call has thrown */
export function decodeAnswer<Value>(text: string): Value {
  const answer = decode<Answer>(text);
  if (answer.kind === 'threw') throw answer.failure;
  return answer.value as Value;
}
