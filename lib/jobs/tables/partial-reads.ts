import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Row } from '../../core/ports/store.ts';
import { listKeyValues, pickKey } from '../../core/ports/table.ts';
import { isPlainData } from '../../core/values/values.ts';
import { isTable, type Table } from './define-table.ts';
import { parseItem } from './items.ts';

/**
 * Remembers the rows of which one call of a handler has seen only a part. Otherwise it could lose the rest:
 *
 * 1. A row has the attribute `GSI1PK`, which the table's schema doesn't list.
 * 2. The code reads the row, and the schema strips that attribute.
 * 3. The code puts `{ ...row, version: 2 }`, and the row vanishes from its index.
 */
export class PartialReads {
  /** Holds no content, because a scan may read more rows than fit into memory. */
  readonly #rowIds = new Set<string>();

  /** @param item - what the schema has made of the row */
  note(table: Table, row: Row, item: unknown): void {
    if (listMissing(row, item).length > 0) this.#rowIds.add(identifyRow(table, row));
  }

  has(table: Table, key: Row): boolean {
    return this.#rowIds.size > 0 && this.#rowIds.has(identifyRow(table, key));
  }
}

/**
 * Reads the rows that the writes would replace. The permission to write to a table includes that.
 *
 * @param writes - as the user passed them to `call`. `prepareWrites` reports all other mistakes in them
 * @param reads - limits the check to these rows
 * @throws Failure `write-invalid` if one would erase an attribute that the schema hides from the code
 */
export async function refuseLoss(
  backend: Backend,
  call: string,
  writes: unknown,
  reads?: PartialReads,
): Promise<void> {
  if (!Array.isArray(writes)) return;
  const paths = await Promise.all(writes.map((write) => findLoss(backend, write, reads)));
  for (const [index, path] of paths.entries()) {
    if (path === undefined) continue;
    const table = writes[index].put ?? writes[index].update;
    throw fatal(
      'write-invalid',
      `writes[${index}] of ${call} would erase "${path.join('.')}", which the schema of table "${table.name}" doesn't list. Use update and set only what changes, or a schema that keeps unknown attributes, such as z.looseObject`,
    );
  }
}

async function findLoss(
  backend: Backend,
  write: unknown,
  reads?: PartialReads,
): Promise<Path | undefined> {
  const { put, item, update, key, set, when } = Object(write);
  // An update loses something only if it replaces a whole map or list.
  const table = put ?? (Object.values(Object(set)).some(hasFields) ? update : undefined);
  const keyFields = Object(item ?? key);
  if (!isTable(table) || when === 'absent') return undefined;
  if (reads?.has(table, keyFields) === false) return undefined;

  const row = await backend.store.read(table.name, pickKey(table, keyFields));
  const written = put ? item : { ...row, ...set };
  for (const path of listMissing(row, written))
    if (await isIgnoredBySchema(table, row, path)) return path;
  return undefined;
}

type Path = readonly string[];

const identifyRow = (table: Table, row: Row): string =>
  JSON.stringify([table.name, listKeyValues(pickKey(table, row))]);

const hasFields = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && isPlainData(value);

/** Lists the attributes of `stored`, at any depth, that `other` lacks. */
function listMissing(stored: unknown, other: unknown): readonly Path[] {
  if (!hasFields(stored) || typeof other !== 'object' || other === null) return [];
  return Object.entries(stored).flatMap(([name, value]) => {
    const listInside = (kept: unknown) => listMissing(value, kept).map((path) => [name, ...path]);
    if (name in other) return listInside(Reflect.get(other, name));
    // In a list that has become shorter, the element may have moved forward.
    return [[name], ...(Array.isArray(other) ? listInside(other.at(-1)) : [])];
  });
}

/**
 * The code may mean to drop an attribute, and a schema that migrates old rows may rename one. A Standard Schema can't
 * list its fields, so we give the attribute a value of no valid type, and see whether that makes a difference.
 */
async function isIgnoredBySchema(table: Table, row: unknown, path: Path): Promise<boolean> {
  try {
    const item = await parseItem(table, row, 'a stored row');
    const spoiled = await parseItem(table, spoil(row, path), 'a stored row');
    const isLeftOut = path.reduce((parent, name) => Object(parent)[name], spoiled) === undefined;
    return isLeftOut && listMissing(item, spoiled).length === 0;
  } catch {
    // The schema has refused the value, so it knows the attribute.
    return false;
  }
}

/** Returns a copy that has a symbol at this path. */
function spoil(value: unknown, [name, ...rest]: Path): unknown {
  if (name === undefined) return Symbol();
  const copy = Array.isArray(value) ? [...value] : { ...Object(value) };
  return Object.assign(copy, { [name]: spoil(copy[name], rest) });
}
