import { toFields } from './fields.ts';

/** A value that `JSON.stringify` and `JSON.parse` leave unchanged. */
export type Json =
  | string
  | number
  | boolean
  | null
  | readonly Json[]
  | { readonly [field: string]: Json | undefined };

/** Like `JSON.parse`, but skips a byte order mark, with which some senders in .NET begin a body. */
export function parseReceivedJson(text: string): Json {
  return JSON.parse(text.startsWith('\uFEFF') ? text.slice(1) : text);
}

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Parses JSON that a person or another system has written. An integer beyond 2^53, such as an id from Java, becomes a
 * string of its digits, because `JSON.parse` would round it. Don't use it for our own JSON, in which 1e20 is a number.
 */
export function parseForeignJson(text: string): Json {
  const value = parseReceivedJson(text);
  if (!/\d{16}/.test(text)) return value;
  return parseReceivedJson(
    text.replace(stringOrNumber, (token) => (isLongInteger(token) ? `"${token}"` : token)),
  );
}

export function isLongInteger(text: string): boolean {
  return /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text));
}

export type ParseJson = (text: string) => Json;

/** Returns `undefined` if the text is not JSON. */
export function tryParseJson(text: string, parse: ParseJson = JSON.parse): Json | undefined {
  try {
    return parse(text);
  } catch {
    return undefined;
  }
}

/** `instanceof` misses values from another realm, such as Node's own buffers under Jest. */
export const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array';

/** `instanceof` alone misses the promises of another realm, such as those of Node's modules under Jest. */
export const isPromise = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise || toFields(value)[Symbol.toStringTag] === 'Promise';

/** Returns the size of a text in UTF-8. */
export const countBytes = (text: string): number => Buffer.byteLength(text);

/** Returns the size of a value as JSON. `undefined` counts as `null`. */
export const countJsonBytes = (value: Json | undefined): number =>
  countBytes(JSON.stringify(value ?? null));

/** Transforms each value of an object. Undefined fields are left out. */
export function mapValues<Input, Output>(
  fields: Readonly<Record<string, Input>>,
  transform: (value: Exclude<Input, undefined>, name: string) => Output,
): Record<string, Output> {
  // The result starts as a copy, because assigning `__proto__` to an empty object would not create a field.
  const result: Record<string, unknown> = { ...fields };
  for (const name in result) {
    if (result[name] === undefined) delete result[name];
    else result[name] = transform(result[name] as Exclude<Input, undefined>, name);
  }
  return result as Record<string, Output>;
}
