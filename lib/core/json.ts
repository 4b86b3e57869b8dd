/** A value that `JSON.stringify` and `JSON.parse` leave unchanged. */
export type Json =
  | string
  | number
  | boolean
  | null
  | readonly Json[]
  | { readonly [field: string]: Json | undefined };

/** Returns `undefined` if the text is not JSON. */
export function tryParseJson(text: string): Json | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** `instanceof` misses values from another realm, such as Node's own buffers under Jest. */
export const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array';

/** Whether UTF-8 can carry a text. It can't if `slice` has cut a character such as an emoji in half. */
export const isWellFormed = (text: string): boolean => !/[\ud800-\udfff]/u.test(text);

/** Replaces each half of a character with U+FFFD. Use it only for texts that people read. */
export const toWellFormed = (text: string): string => text.replace(/[\ud800-\udfff]/gu, '\uFFFD');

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
