import { settingFailure } from '../../core/failures/failure.ts';
import {
  isBuiltInTable,
  isKeyType,
  type KeyAttribute,
  listKeyAttributes,
  type ResolvedTable,
} from '../../core/ports/table.ts';
import { tables } from '../../core/resources/resources.ts';
import { checkSettingNames } from '../../core/setting-names.ts';
import type { RowScalar, RowSet } from '../../core/values/dynamodb-json.ts';
import { toFields } from '../../core/values/fields.ts';
import { isSchema, type Schema } from '../../core/values/schema.ts';
import type { Jsonable } from '../../core/values/values.ts';

/**
 * Describes one of your DynamoDB tables. List the result in the `uses` of the jobs, queues and consumers that need it.
 * If lanekeeper creates the table, DynamoDB deletes each row after the time in its attribute `ttl`, if it has one.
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
      `item of table "${name}" must be a Standard Schema of its rows, got ${typeof item}`,
    );
  const keys = {
    partitionKey: resolveKey(`partitionKey of table "${name}"`, partitionKey),
    ...(sortKey !== undefined && { sortKey: resolveKey(`sortKey of table "${name}"`, sortKey) }),
  };
  const names = [...listKeyAttributes(keys).map((key) => key.name), timeToLiveAttribute];
  if (!isText(timeToLiveAttribute) || new Set(names).size < names.length)
    throw settingFailure(
      `the keys and the timeToLiveAttribute of table "${name}" must each have a name of their own, got ${JSON.stringify(names)}`,
    );
  const table = { kind: 'table', name, item, ...keys, timeToLiveAttribute };
  const readOnly = { ...table, access: 'read' };
  addReadOnly(readOnly, readOnly);
  return addReadOnly({ ...table, access: 'write' }, readOnly) as Table<Name, Stored, Item, PK, SK>;
}

/**
 * Options of {@link defineTable}. `Stored` is a row as DynamoDB holds it, and `Item` is what the schema makes of it.
 */
export interface TableSettings<Name, Stored, Item, PK, SK> {
  /**
   * The name by which the `tables` of `Lanekeeper` know it: a letter, and then letters, digits, dashes and underscores.
   * It need not be the name in DynamoDB.
   */
  readonly name: Name;
  /**
   * The schema of a row, with its keys. Its input is the type of what you write, and reads return its output. A set of
   * DynamoDB is a `Set`, and a binary value is a `Uint8Array`.
   *
   * The compiler refuses a write whose `item` or `set` has a field that the schema's input doesn't list. It can't see
   * nested fields, the fields of a generic type, or those that a narrower type hides, and such fields are stored. Don't
   * use `z.strictObject` to catch them, because an `update` can still store one, and every read of that row then fails.
   *
   * A `put` stores its whole item, and the defaults of texts, numbers and booleans. To find those, it runs the schema
   * a few times for each attribute that the schema adds, so your checks and transforms also get invented values. It
   * can miss these defaults, so pass their values in the item:
   *
   * - a list or a bigint
   * - one with `catch` or `coerce`, or in a union that migrates old rows
   * - one that a transform may change, rename or compare with the clock
   *
   * If the schema transforms the row:
   *
   * - An attribute that the schema only computes isn't stored. To store one, such as `ttl` or an index's key, list it in
   *   the schema's input, and pass its value in the item.
   * - A fallback such as `a ?? b` counts as a default, and is stored. So may a computed attribute whose name the
   *   schema's input has too.
   * - To keep a decrypted value out of the table, give it a name that the schema's input doesn't have, and set it last,
   *   as in `{ ...row, iban }`. If you `put` a row that you have read, take that value out first. Never add it to the
   *   schema's input to satisfy the compiler, because the `put` would then store it. A step that returns the row saves
   *   that value with the job, so read and use it within one step, and don't return it.
   * - An `update` sees the stored row, before any migration. An `add` is lost if the migration overwrites its
   *   attribute, so first `put` such a row in the new format.
   */
  readonly item: Schema<Stored, Item> &
    ([Stored] extends [Jsonable<Stored, RowScalar | RowSet>]
      ? unknown
      : 'DynamoDB must be able to store it');
  /** The name of a string attribute, or `{ name, type }` with the type `'number'` or `'binary'`. */
  readonly partitionKey: KeySetting<PK, Stored>;
  /** Like `partitionKey`, as in `{ name: 'sequence', type: 'number' }`. @default none */
  readonly sortKey?: KeySetting<SK, Stored>;
  /** The attribute with a row's expiry, in seconds since 1970. A projection's tombstones use it too. @default 'ttl' */
  readonly timeToLiveAttribute?: string;
}

/** A key attribute. A name alone means a string. */
type KeySetting<Field, Stored> =
  | (Field & (Stored[Field & keyof Stored] extends string ? unknown : never))
  | { readonly name: Field; readonly type: 'number' | 'binary' };

/** The result of {@link defineTable}. */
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
  /** What `uses` grants: `'read'` for `readOnly`, and otherwise `'write'`, which includes reading. */
  readonly access: Access;
  /** List this in `uses` to get no permission to write. */
  readonly readOnly: Table<Name, Stored, Item, PK, SK, 'read'>;
  /** Only for the compiler. It doesn't exist at run time. */
  readonly '~types'?: {
    readonly stored: Stored;
    readonly item: Item;
    readonly pk: PK;
    readonly sk: SK;
  };
}

/** One of the types that a table carries. */
type TypeOf<T, Part extends 'stored' | 'item' | 'pk' | 'sk'> = T extends Table
  ? NonNullable<T['~types']>[Part]
  : never;

/** A row of a table as it is written. */
export type StoredOf<T> = TypeOf<T, 'stored'>;

/** A row of a table as reads return it. */
export type ItemOf<T> = TypeOf<T, 'item'>;

/** The key attributes of a table, or only its partition key or its sort key. */
export type KeyOf<T, Part extends 'pk' | 'sk' = 'pk' | 'sk'> = T extends Table
  ? { readonly [Field in TypeOf<T, Part> & keyof StoredOf<T>]: StoredOf<T>[Field] }
  : { readonly [Field in Part]: string };

export const isTable = (value: unknown): value is Table => toFields(value)['kind'] === 'table';

const settingNames = {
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

/** `readOnly` is not enumerable, because `table.readOnly.readOnly` is a cycle that would break a copy or JSON. */
function addReadOnly(table: object, readOnly: object): object {
  return Object.freeze(Object.defineProperty(table, 'readOnly', { value: readOnly }));
}
