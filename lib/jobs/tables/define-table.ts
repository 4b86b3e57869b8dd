import { settingFailure } from '../../core/failures/failure.ts';
import {
  isBuiltInTable,
  isKeyType,
  type KeyAttribute,
  listKeyAttributes,
  type ResolvedTable,
} from '../../core/ports/table.ts';
import { checkSettingNames, type SettingNames } from '../../core/setting-names.ts';
import { tables } from '../../core/stored/names.ts';
import type { RowScalar, RowSet } from '../../core/values/dynamodb-json.ts';
import { toFields } from '../../core/values/fields.ts';
import { isSchema, type Schema } from '../../core/values/schema.ts';
import type { Jsonable } from '../../core/values/values.ts';

/**
 * Describes one of your DynamoDB tables, so that your code can read and write it through lanekeeper. List the result in
 * the `uses` setting of each job, queue and consumer that needs the table.
 *
 * If lanekeeper creates the table, it turns on DynamoDB's time to live. A row that has a `ttl` attribute is then
 * deleted after the time in that attribute. You can choose another attribute with `timeToLiveAttribute`.
 *
 * @throws Failure `setting-unknown` or `setting-invalid`
 * @example
 * import { defineTable } from 'lanekeeper';
 *
 * export const sellers = defineTable({
 *   name: 'sellers',
 *   item: z.object({ sellerId: z.string(), balance: z.number() }),
 *   partitionKey: 'sellerId',
 * });
 */
export function defineTable<
  const Name extends string,
  Stored,
  Item,
  PK extends keyof Stored & string,
  SK extends keyof Stored & string = never,
>(settings: TableSettings<Name, Stored, Item, PK, SK>): NoInfer<Table<Name, Stored, Item, PK, SK>> {
  const { name, item, partitionKey, sortKey, timeToLiveAttribute = 'ttl' } = settings;
  if (!isText(name) || isBuiltInTable(name))
    throw settingFailure(
      `a table needs a name other than ${Object.values(tables).join(', ')}, got ${JSON.stringify(name)}`,
    );
  checkSettingNames<object>(`table "${name}"`, settings, settingNames);
  if (!isSchema(item))
    throw settingFailure(
      `the setting "item" of table "${name}" must be a Standard Schema, such as a Zod schema, got ${typeof item}`,
    );
  const keys = {
    partitionKey: resolveKey(`partitionKey of table "${name}"`, partitionKey),
    ...(sortKey !== undefined && { sortKey: resolveKey(`sortKey of table "${name}"`, sortKey) }),
  };
  if (!isText(timeToLiveAttribute))
    throw settingFailure(
      `timeToLiveAttribute of table "${name}" must be the name of an attribute, such as "ttl", got ${JSON.stringify(timeToLiveAttribute)}`,
    );
  const names = [...listKeyAttributes(keys).map((key) => key.name), timeToLiveAttribute];
  if (new Set(names).size < names.length)
    throw settingFailure(
      `partitionKey, sortKey and timeToLiveAttribute of table "${name}" must name different attributes, got ${JSON.stringify(names)}`,
    );
  const table = { kind: 'table', name, item, ...keys, timeToLiveAttribute };
  const readOnly = { ...table, access: 'read' };
  addReadOnly(readOnly, readOnly);
  return addReadOnly({ ...table, access: 'write' }, readOnly) as Table<Name, Stored, Item, PK, SK>;
}

/**
 * The settings of {@link defineTable}. `Stored` is the type of a row as DynamoDB stores it, and `Item` is the type of a
 * row after the schema has parsed it.
 */
export interface TableSettings<Name, Stored, Item, PK, SK> {
  /**
   * The table's name within lanekeeper, for example in the `tables` prop of the `Lanekeeper` construct. It can differ
   * from the table's name in DynamoDB. It must start with a letter, and may contain letters, digits, dashes and
   * underscores.
   */
  readonly name: Name;
  /**
   * The schema of a row, including its key attributes. You write rows of the schema's input type, and reads return its
   * output type. Use a `Set` for a DynamoDB set, and a `Uint8Array` for a binary value.
   *
   * A write fails with `item-invalid` if it has a field that the schema doesn't list, or if its `add`, `append` or
   * `when` depends on a default that the row doesn't store.
   *
   * A `put` doesn't store an attribute that only a transform computes. If a transform decrypts a secret, give the result
   * a name that the schema's input doesn't allow, and don't return it from a job's step, whose result is saved. See
   * `node_modules/lanekeeper/docs/guides/use-a-table.md#your-schema-decrypts-a-secret`.
   */
  readonly item: Schema<Stored, Item> &
    // If DynamoDB can't store the row's type, no schema matches, and the compiler's error shows the text below.
    ([Stored] extends [Jsonable<Stored, RowScalar | RowSet>]
      ? unknown
      : 'this schema has a type that DynamoDB cannot store, such as a Date. Use a string or a number instead');
  /**
   * The table's partition key. For a string key, give the attribute's name. For any other key, give `{ name, type }`,
   * where `type` is `'number'` or `'binary'`.
   */
  readonly partitionKey: KeySetting<PK, Stored>;
  /**
   * The table's sort key, if it has one. For a string key, give the attribute's name. For a `'number'` or `'binary'`
   * key, also give its type, as in `{ name: 'sequence', type: 'number' }`.
   *
   * @default none
   */
  readonly sortKey?: KeySetting<SK, Stored>;
  /**
   * The name of the attribute that holds the time at which a row expires, in seconds since 1970.
   *
   * If a `snapshotProjection` writes to the table, it also sets this attribute on the marker that it leaves in place of
   * a removed row.
   *
   * @default 'ttl'
   */
  readonly timeToLiveAttribute?: string;
}

/** A table's partition key or sort key: either the name of a string attribute, or an attribute's name and type. */
type KeySetting<Field, Stored> =
  | (Field & (Stored[Field & keyof Stored] extends string ? unknown : never))
  | { readonly name: Field; readonly type: 'number' | 'binary' };

/**
 * One of your DynamoDB tables, as returned by {@link defineTable}. You pass it to reads and writes, and list it in the
 * `uses` setting of the code that needs it.
 */
export interface Table<
  Name extends string = string,
  Stored = unknown,
  Item = unknown,
  PK = string,
  SK = string,
  Access = 'read' | 'write',
> extends ResolvedTable {
  readonly kind: 'table';
  readonly name: Name;
  readonly item: Schema<Stored, Item>;
  /**
   * The access that your code gets if you list this table in `uses`. It is `'read'` for a table's `readOnly` version.
   * Otherwise it is `'write'`, which includes reading.
   */
  readonly access: Access;
  /** A read-only version of this table. List it in `uses` if your code should have no permission to write. */
  readonly readOnly: Table<Name, Stored, Item, PK, SK, 'read'>;
  /** Carries the table's types for the compiler. This property doesn't exist at run time. */
  readonly '~types'?: {
    readonly stored: Stored;
    readonly item: Item;
    readonly pk: PK;
    readonly sk: SK;
  };
}

/** Extracts a type from the table `T`: its stored row, its parsed row, or the name of its partition or sort key. */
type TypeOf<T, Part extends 'stored' | 'item' | 'pk' | 'sk'> = T extends Table
  ? NonNullable<T['~types']>[Part]
  : never;

/** The type of a row that you write to the table `T`, which is the input type of the table's schema. */
export type StoredOf<T> = TypeOf<T, 'stored'>;

/** The type of a row that you read from the table `T`, which is the output type of the table's schema. */
export type ItemOf<T> = TypeOf<T, 'item'>;

/**
 * The type of a row's key in the table `T`, such as `{ ownerId: string }`. Set `Part` to `'pk'` or `'sk'` to get only
 * the partition key or only the sort key.
 */
export type KeyOf<T, Part extends 'pk' | 'sk' = 'pk' | 'sk'> = T extends Table
  ? { readonly [Field in TypeOf<T, Part> & keyof StoredOf<T>]: StoredOf<T>[Field] }
  : { readonly [Field in Part]: string };

export const isTable = (value: unknown): value is Table => toFields(value)['kind'] === 'table';

const settingNames: SettingNames<Parameters<typeof defineTable>[0]> = {
  name: true,
  item: true,
  partitionKey: true,
  sortKey: true,
  timeToLiveAttribute: true,
};

const isText = (name: unknown): name is string => typeof name === 'string' && name !== '';

function resolveKey(setting: string, key: unknown): KeyAttribute {
  if (isText(key)) return { name: key, type: 'string' };
  const { name, type } = toFields(key);
  if (isText(name) && isKeyType(type)) return { name, type };
  throw settingFailure(
    `${setting} must be the name of a string attribute, or { name, type } with the type 'number' or 'binary', got ${JSON.stringify(key)}`,
  );
}

/**
 * Adds the `readOnly` property and freezes the table. The property is not enumerable, because the read-only version
 * refers to itself, and that cycle would break a deep copy or `JSON.stringify`.
 */
function addReadOnly(table: object, readOnly: object): object {
  return Object.freeze(Object.defineProperty(table, 'readOnly', { value: readOnly }));
}
