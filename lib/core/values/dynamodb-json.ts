/*
 * Converts rows between JavaScript values and DynamoDB's JSON format, in which each value is tagged with its type, as
 * in `{ S: 'text' }`. This file also says which values DynamoDB can store, and counts a row's size as DynamoDB does.
 */

import { fatal } from '../failures/failure.ts';
import {
  formatStoredNumber,
  isNumeric,
  isStorableNumber,
  LongDecimal,
  type Numeric,
  parseJsonNumber,
  parseNumber,
} from './dynamodb-number.ts';
import { toFields } from './fields.ts';
import { countBytes, isBytes, mapValues } from './json.ts';
import type { ValueFormat } from './values.ts';

/** A value in DynamoDB's JSON format. `B` is base64 text, as in Lambda's stream events. */
export type AttributeValue =
  | { S: string }
  | { N: string }
  | { B: string }
  | { BOOL: boolean }
  | { NULL: boolean }
  | { L: AttributeValue[] }
  | { M: { [name: string]: AttributeValue } }
  | { SS: string[] }
  | { NS: string[] }
  | { BS: string[] };

/**
 * A value that a row of a DynamoDB table can hold.
 *
 * Numbers keep all of their digits when you read them. If a number has more digits than a JavaScript number can hold,
 * you get a bigint for an integer, and a {@link LongDecimal} for any other number.
 */
export type RowValue =
  | string
  | number
  | bigint
  | LongDecimal
  | boolean
  | null
  | Uint8Array
  | RowSet
  | readonly RowValue[]
  | { readonly [field: string]: RowValue | undefined };

/** The scalar values that a DynamoDB row can hold but JSON can't: large integers, long decimals and binary data. */
export type RowScalar = bigint | LongDecimal | Uint8Array;

/** A DynamoDB set of strings, numbers or binary values. Its members must all have one type, and it can't be empty. */
export type RowSet = ReadonlySet<string> | ReadonlySet<Numeric> | ReadonlySet<Uint8Array>;

/** Whether a value is a `Set`. `instanceof` would miss a set from another realm, such as Jest's sandbox. */
export const isSet = (value: unknown): value is RowSet =>
  toFields(value)[Symbol.toStringTag] === 'Set';

type Fields = Readonly<Record<string, RowValue | undefined>>;

/**
 * Converts a row to DynamoDB's JSON format. As in JSON, an undefined field is left out, and is null in a list.
 *
 * @throws Failure `number-invalid` if DynamoDB can't store a number exactly, or `value-too-deep`
 */
export function marshall(row: Fields): Record<string, AttributeValue> {
  return mapValues(row, (value) => marshallValue(value, 1));
}

function marshallValue(value: RowValue, depth: number): AttributeValue {
  checkNestingDepth(depth);
  if (value === null) return { NULL: true };
  if (typeof value === 'string') return { S: value };
  if (typeof value === 'boolean') return { BOOL: value };
  if (isNumeric(value)) return { N: formatStoredNumber(value) };
  if (isBytes(value)) return { B: toBase64(value) };
  if (isSet(value)) return marshallSet([...value]);
  if (isList(value))
    return { L: Array.from(value, (item) => marshallValue(item ?? null, depth + 1)) };
  return { M: mapValues(value, (item) => marshallValue(item, depth + 1)) };
}

function marshallSet(members: readonly unknown[]): AttributeValue {
  if (members.every(isNumeric)) return { NS: members.map(formatStoredNumber) };
  return members.every(isBytes) ? { BS: members.map(toBase64) } : { SS: members.map(String) };
}

const toBase64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

const fromBase64 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'));

const isList = (value: RowValue): value is readonly RowValue[] => Array.isArray(value);

/** How deeply values may be nested. A row's own fields have depth 1 (DynamoDB developer guide, "Constraints"). */
const maxDepth = 32;

/**
 * Tells `checkValue`, which walks through a user's value before we store it, what a DynamoDB row can hold.
 *
 * - `judge` returns `true` if DynamoDB can store the value, or a string that says why it can't. It returns `false` for
 *   any other type. `checkValue` then looks inside the value if it is an array or a plain object, and otherwise refuses
 *   it.
 * - `judgeName` returns a string that says what is wrong with a field's name, or `undefined` if the name is valid.
 */
export const rowFormat: ValueFormat = {
  maxDepth,
  judge: (value) => (isSet(value) ? judgeSet([...value]) : formatWithoutSets.judge(value)),
  judgeName: (name) => formatWithoutSets.judgeName(name),
};

/**
 * The part of `rowFormat` that doesn't deal with sets, which is enough to check the JSON that we store in a row. It is
 * separate so that a handler without a table doesn't get the code for sets in its bundle.
 */
export const formatWithoutSets: ValueFormat & Required<Pick<ValueFormat, 'judgeName'>> = {
  maxDepth,
  judge(value) {
    if (typeof value === 'string') return value.isWellFormed() || `has ${halfCharacter}`;
    if (!isNumeric(value)) return value === null || typeof value === 'boolean' || isBytes(value);
    if (typeof value === 'number' && !Number.isFinite(value)) return false;
    return (
      isStorableNumber(String(value)) ||
      "is a number that DynamoDB can't store, because it has more than 38 digits or is outside the range from 1e-130 to 1e126. Convert it to a string"
    );
  },
  judgeName(name) {
    if (name === '')
      return 'is a field whose name is an empty string, which DynamoDB refuses. Rename the field';
    return name.isWellFormed() ? undefined : `has a name with ${halfCharacter}`;
  },
};

function judgeSet(members: readonly unknown[]): true | string {
  if (members.length === 0)
    return 'is an empty set, which DynamoDB refuses. To clear a top-level field in an update, list it in "remove" instead. In a put or a nested object, leave the set out. In both cases, the schema must make the set optional';
  const isText = (member: unknown) => typeof member === 'string';
  const isValid =
    [isText, isNumeric, isBytes].some((hasType) => members.every(hasType)) &&
    members.every((member) => rowFormat.judge(member) === true) &&
    // We look for duplicates after converting the members to DynamoDB's format. A JavaScript set can hold both 1 and
    // 1n, or two equal arrays of bytes, but to DynamoDB these are duplicates.
    new Set(Object.values(marshallSet(members)).flat()).size === members.length;
  return (
    isValid ||
    'is a set that DynamoDB refuses. Its members must be valid and distinct, and be all strings, all numbers or all bytes. Use an array instead'
  );
}

/**
 * The end of an error message about a lone surrogate. JavaScript stores most emoji as a pair of UTF-16 surrogates. If
 * `slice()` cuts such a pair in two, the remaining half is not valid Unicode.
 */
const halfCharacter =
  'half of a character, such as an emoji that slice() has cut in two. Call toWellFormed() on the string';

/** @throws Failure `value-too-deep` */
export function checkNestingDepth(depth: number): void {
  if (depth > maxDepth)
    throw fatal('value-too-deep', `a row's values can be nested at most ${maxDepth} levels deep`);
}

type ParseNumber = (text: string) => Numeric;

/**
 * Converts a row from DynamoDB's JSON format.
 *
 * In a top-level field, an integer beyond 2^53 always becomes a bigint. Nested values, however, are often JSON that we
 * have stored, and JSON can't hold a bigint. So by default, a nested integer becomes a bigint only if a `number` would
 * change its digits. For example, 1e21 stays a `number`, but 9007199254740993 doesn't, because it would be rounded.
 *
 * @param parseNested - parses the numbers inside the row's lists, maps and sets
 */
export function unmarshall(
  item: Readonly<Record<string, AttributeValue>>,
  parseNested: ParseNumber = parseJsonNumber,
): Fields {
  return mapValues(item, (value) =>
    'N' in value ? parseNumber(value.N) : unmarshallValue(value, parseNested),
  );
}

function unmarshallValue(value: AttributeValue, parse: ParseNumber): RowValue {
  if ('S' in value) return value.S;
  if ('N' in value) return parse(value.N);
  if ('BOOL' in value) return value.BOOL;
  if ('B' in value) return fromBase64(value.B);
  if ('M' in value) return mapValues(value.M, (item) => unmarshallValue(item, parse));
  if ('L' in value) return value.L.map((item) => unmarshallValue(item, parse));
  if ('SS' in value) return new Set(value.SS);
  if ('NS' in value) return new Set(value.NS.map(parse));
  if ('BS' in value) return new Set(value.BS.map(fromBase64));
  return null;
}

/**
 * Validates a stored row with `parse`, which applies the user's schema. If that fails, we try again with each
 * {@link LongDecimal} rounded to a `number`, which is how the AWS SDK would read the row.
 *
 * Such long decimals can appear by accident. In JavaScript, 3 * 1.1 is 3.3000000000000003. If an update adds that to
 * 100, DynamoDB stores exactly 103.3000000000000003, a `LongDecimal` that Zod's `z.number()` would refuse.
 */
export function parseOrRound<T>(row: unknown, parse: (row: unknown) => Promise<T>): Promise<T> {
  let hasRounded = false;
  function round(value: unknown): unknown {
    if (typeof value !== 'object' || value === null || isBytes(value)) return value;
    if (Array.isArray(value)) return value.map(round);
    if (isSet(value)) return new Set([...value].map(round));
    if (!(value instanceof LongDecimal)) return mapValues(toFields(value), round);
    hasRounded = true;
    return Number(value);
  }
  return parse(row).catch((error) => {
    const rounded = round(row);
    if (!hasRounded) throw error;
    return parse(rounded);
  });
}

/** Returns a row's size as DynamoDB counts it: names, values, 3 bytes per list or map, and 1 byte per element. */
export function countRowBytes(row: Fields): number {
  let size = 0;
  for (const name in row) size += countBytes(name) + countValueBytes(row[name]);
  return size;
}

function countValueBytes(value: RowValue | undefined): number {
  if (value === undefined) return 0;
  if (typeof value === 'string') return countBytes(value);
  if (isNumeric(value)) return countNumberBytes(`${value}`);
  if (value === null || typeof value === 'boolean') return 1;
  if (isBytes(value)) return value.byteLength;
  if (isSet(value)) return [...value].reduce<number>((sum, item) => sum + countValueBytes(item), 0);
  if (isList(value)) return value.reduce<number>((sum, item) => sum + 1 + countValueBytes(item), 3);
  return 3 + Object.keys(value).length + countRowBytes(value);
}

/** A number takes one byte per two significant digits, one for the exponent, and one for a minus sign. */
function countNumberBytes(text: string): number {
  // Match from the first to the last digit that isn't zero, such as `12.05` in `-12.050`.
  const [significant = ''] = /[1-9](?:[\d.]*[1-9])?/.exec(text) ?? [];
  const digits = significant.length - (significant.includes('.') ? 1 : 0);
  return Math.ceil(digits / 2) + 1 + (text.startsWith('-') ? 1 : 0);
}
