import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Row } from '../../core/ports/store.ts';
import { listKeyValues, pickKey } from '../../core/ports/table.ts';
import { isPlainData } from '../../core/values/values.ts';
import { isTable, type Table } from './define-table.ts';
import { parseItem } from './items.ts';

/**
 * Remembers the rows of which one run of the user's code has seen only a part. Otherwise it could lose the rest:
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

  /**
   * @param writes - as the user passed them to `call`. `prepareWrites` reports all other mistakes in them
   * @throws Failure `write-invalid` if one would erase an attribute that the schema has hidden from the code
   */
  async refuseLoss(backend: Backend, call: string, writes: unknown): Promise<void> {
    if (this.#rowIds.size === 0 || !Array.isArray(writes)) return;
    for (const [index, write] of writes.entries()) {
      const path = await this.#findLoss(backend, write);
      if (path === undefined) continue;
      throw fatal(
        'write-invalid',
        `writes[${index}] of ${call} would erase "${path.join('.')}" from a row that was read without it, because the schema of table "${(write.put ?? write.update).name}" doesn't list it. Use update and set only what changes, or a schema that keeps unknown attributes, such as z.looseObject`,
      );
    }
  }

  async #findLoss({ store }: Backend, write: unknown): Promise<Path | undefined> {
    const { put, item, update, key, set } = Object(write);
    // An update loses something only if it replaces a whole map or list.
    const table = put ?? (Object.values(Object(set)).some(hasFields) ? update : undefined);
    const keyFields = Object(item ?? key);
    if (!isTable(table) || !this.#rowIds.has(identifyRow(table, keyFields))) return undefined;

    const row = await store.read(table.name, pickKey(table, keyFields));
    const written = put ? item : { ...row, ...set };
    for (const path of listMissing(row, written))
      if (await isIgnoredBySchema(table, row, path)) return path;
    return undefined;
  }
}

type Path = readonly string[];

const identifyRow = (table: Table, row: Row): string =>
  JSON.stringify([table.name, listKeyValues(pickKey(table, row))]);

const hasFields = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && isPlainData(value);

/** Lists the attributes of `stored`, at any depth, that `other` lacks. */
function listMissing(stored: unknown, other: unknown): readonly Path[] {
  if (!hasFields(stored) || typeof other !== 'object' || other === null) return [];
  return Object.entries(stored).flatMap(([name, value]) =>
    name in other
      ? listMissing(value, Reflect.get(other, name)).map((path) => [name, ...path])
      : [[name]],
  );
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
