/*
 * Describes DynamoDB tables by their keys, and has the functions that check, compare and format the keys of rows.
 */

import { fatal } from '../failures/failure.ts';
import { tables } from '../stored/names.ts';
import { cursorKeyParts } from '../stored/queue-keys.ts';
import { compareUtf8 } from '../values/compare-utf8.ts';
import { compareDecimals, formatStoredNumber, isNumeric } from '../values/dynamodb-number.ts';
import { countBytes, isBytes } from '../values/json.ts';

/** Describes one of your DynamoDB tables by its name and its keys. */
export interface TableDefinition {
  /**
   * The name by which your code refers to the table, in writes and in the `tables` prop of the CDK construct. It
   * doesn't have to be the table's name in DynamoDB.
   */
  readonly name: string;
  /** The name and type of the table's partition key. */
  readonly partitionKey: KeyAttribute;
  /** The name and type of the table's sort key. @default the table has no sort key */
  readonly sortKey?: KeyAttribute;
  /**
   * The name of the table's time to live (TTL) attribute. When a projection removes a row, it leaves a marker row
   * called a tombstone, and stores the tombstone's expiry in this attribute.
   *
   * @default 'ttl'
   */
  readonly timeToLiveAttribute?: string;
}

/** Describes the partition key or the sort key of a DynamoDB table. */
export interface KeyAttribute {
  /** The attribute's name in DynamoDB. */
  readonly name: string;
  /** The attribute's type, which is `'string'`, `'number'` or `'binary'`. */
  readonly type: keyof KeyTypes;
}

/** Maps each type that a DynamoDB key can have to the JavaScript type of its values. */
interface KeyTypes {
  readonly string: string;
  readonly number: number | bigint;
  readonly binary: Uint8Array;
}

/**
 * Refers to one of your tables, either by its definition or only by the name that your code uses for it. If you give
 * only a name, the table must have the partition key `pk` and the sort key `sk`, and both must be strings.
 */
export type TableReference = string | TableDefinition;

/**
 * The key of one row, as an object with the names and values of its key attributes in DynamoDB. Examples are
 * `{ orderId: 7 }` and `{ PK: 'a', SK: 'b' }`.
 */
export type PrimaryKey = Readonly<Record<string, KeyValue>>;

/** The value of a partition key or a sort key. */
export type KeyValue = KeyTypes[keyof KeyTypes];

/** Whether the name belongs to one of lanekeeper's own tables. */
export function isBuiltInTable(name: string): boolean {
  return Object.values<string>(tables).includes(name);
}

export type KeySchema = Pick<TableDefinition, 'partitionKey' | 'sortKey'>;

/** A table's definition in which lanekeeper has filled in the defaults. */
export type ResolvedTable = TableDefinition & { readonly timeToLiveAttribute: string };

export const defaultKeySchema: KeySchema = {
  partitionKey: { name: 'pk', type: 'string' },
  sortKey: { name: 'sk', type: 'string' },
};

export function resolveTable(table: TableReference): ResolvedTable {
  const definition: TableDefinition =
    typeof table === 'object' ? table : { name: table, ...defaultKeySchema };
  return { ...definition, timeToLiveAttribute: definition.timeToLiveAttribute ?? 'ttl' };
}

/** The partition key comes first. */
export function listKeyAttributes({ partitionKey, sortKey }: KeySchema): readonly KeyAttribute[] {
  return sortKey === undefined ? [partitionKey] : [partitionKey, sortKey];
}

export function pickKey(table: KeySchema, row: Readonly<Record<string, unknown>>): PrimaryKey {
  return Object.fromEntries(
    listKeyAttributes(table).map(({ name }) => [name, row[name] as KeyValue]),
  );
}

/** Orders two values of the same type as DynamoDB does: numbers by size, and strings and binaries by their bytes. */
export function compareKeyValues(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return Number(a > b) - Number(a < b);
  if (isNumeric(a) && isNumeric(b)) return compareDecimals(a, b);
  if (isBytes(a) && isBytes(b)) return Buffer.compare(a, b);
  return compareUtf8(String(a ?? ''), String(b ?? ''));
}

/**
 * Builds the key of a *cursor*, a row that lanekeeper stores in one of the user's tables. A delta projection, which
 * adds up values from events, uses a cursor to remember the last event of a job that it has counted.
 *
 * The partition key is `cursor#<id>`, which is already unique. If the table has a sort key, we fill it with a constant:
 * `'cursor'`, or 0 if it must be a number.
 */
export function buildCursorKey({ partitionKey, sortKey }: KeySchema, id: string): PrimaryKey {
  const { prefix, textSortKey, numberSortKey } = cursorKeyParts;
  const encode = ({ type }: KeyAttribute, text: string) =>
    type === 'binary' ? new Uint8Array(Buffer.from(text)) : text;
  return {
    [partitionKey.name]: encode(partitionKey, prefix + id),
    ...(sortKey && {
      [sortKey.name]: sortKey.type === 'number' ? numberSortKey : encode(sortKey, textSortKey),
    }),
  };
}

/** Recognizes the keys of {@link buildCursorKey}. */
export function isCursorKey(key: PrimaryKey): boolean {
  const { prefix, textSortKey, numberSortKey } = cursorKeyParts;
  const texts = Object.values(key).map((value) =>
    isBytes(value) ? Buffer.from(value).toString() : String(value),
  );
  // We don't know which attribute is the sort key. So we drop any value that equals one of a cursor's constant sort
  // keys, which should leave only the partition key.
  const partitionKeys = texts.filter((text) => ![textSortKey, `${numberSortKey}`].includes(text));
  return partitionKeys.length === 1 && String(partitionKeys[0]).startsWith(prefix);
}

/**
 * Returns an error message if a key's attributes or types don't match its table. The message leaves out the key's
 * values, which may be personal data.
 */
export function findKeyMismatch(table: TableDefinition, key: PrimaryKey): string | undefined {
  const attributes = listKeyAttributes(table);
  const hasAll = attributes.every(({ name, type }) => getKeyType(key[name]) === type);
  if (hasAll && Object.keys(key).length === attributes.length) return undefined;
  const expected = attributes.map(({ name, type }) => `${name}: ${type}`).join(', ');
  return `a key of table "${table.name}" must be { ${expected} }, got ${formatKeyTypes(key)}. Correct the key, or describe the table's keys with defineTable`;
}

/** Formats a key as in `{ customerId: "ada", number: 7 }`. Bytes are shown in base64. */
export function formatKey(key: PrimaryKey): string {
  const format = (value: KeyValue) =>
    isNumeric(value) ? value : JSON.stringify(formatKeyValue(value));
  const attributes = Object.entries(key).map(([name, value]) => `${name}: ${format(value)}`);
  return `{ ${attributes.join(', ')} }`;
}

/** Formats a key without its values, as in `{ orderId: number }`. */
export function formatKeyTypes(key: PrimaryKey): string {
  const types = Object.entries(key).map(([name, value]) => `${name}: ${getKeyType(value)}`);
  return `{ ${types.join(', ')} }`;
}

function getKeyType(value: unknown): string {
  if (isBytes(value)) return 'binary';
  return typeof value === 'bigint' ? 'number' : typeof value;
}

/**
 * Rejects a key that no table accepts. The limits are from the DynamoDB developer guide, "Constraints".
 *
 * @throws Failure `key-invalid`, `key-empty` or `key-too-long`
 */
export function checkKey(table: string, key: PrimaryKey, sortKeyName = 'sk'): void {
  const types = Object.values(key).map(getKeyType);
  if (types.length === 0 || types.length > 2 || !types.every(isKeyType))
    throw fatal(
      'key-invalid',
      `a key of table "${table}" must have one or two strings, numbers or Uint8Arrays, got ${formatKeyTypes(key)}`,
    );
  for (const [name, value] of Object.entries(key)) {
    const bytes = countKeyBytes(value);
    const maxBytes = name === sortKeyName ? 1024 : 2048;
    if (bytes === 0)
      throw fatal('key-empty', `a key of table "${table}" has an empty value for "${name}"`);
    if (bytes > maxBytes)
      throw fatal(
        'key-too-long',
        `the key attribute "${name}" can have at most ${maxBytes} bytes, got ${bytes} for table "${table}"`,
      );
  }
}

function countKeyBytes(value: PrimaryKey[string]): number {
  return isBytes(value) ? value.length : countBytes(String(value));
}

export const isKeyType = (type: unknown): type is KeyAttribute['type'] =>
  type === 'string' || type === 'number' || type === 'binary';

/** Returns a key's values as DynamoDB's JSON has them, sorted by name. So equal keys give equal lists. */
export function listKeyValues(key: PrimaryKey): readonly string[] {
  return Object.keys(key)
    .sort()
    .map((name) => formatKeyValue(key[name]));
}

export function formatKeyValue(value: unknown): string {
  if (isBytes(value)) return Buffer.from(value).toString('base64');
  return isNumeric(value) ? formatStoredNumber(value) : String(value);
}
