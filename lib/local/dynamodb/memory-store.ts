/*
 * The in-memory DynamoDB that `startLocal` uses.
 *
 * Normally, all the writes of a commit become visible together. But real DynamoDB first decides a transaction and then
 * makes it visible row by row, which a test can imitate with `faults.splitTransaction`. Such a transaction is *open*
 * until its last row is visible, and it *holds* each row until it releases that row's change. Meanwhile, reads return
 * the old row, and other writes to the row have to wait.
 */

import { fatal, unavailable } from '../../core/failures/failure.ts';
import { checkWrites } from '../../core/ports/check-writes.ts';
import { evaluateCondition } from '../../core/ports/evaluate-condition.ts';
import { ensureScopeOpen, type InvocationScope } from '../../core/ports/invocation-scope.ts';
import type { CommitResult, Row, RowQuery, Store, StoreWrite } from '../../core/ports/store.ts';
import {
  checkKey,
  defaultKeySchema,
  findKeyMismatch,
  type KeySchema,
  listKeyValues,
  type PrimaryKey,
  resolveTable,
  type TableReference,
} from '../../core/ports/table.ts';
import { type IndexDefinition, jobIndexesWithTenants, tables } from '../../core/stored/names.ts';
import { compareUtf8 } from '../../core/values/compare-utf8.ts';
import { countRowBytes } from '../../core/values/dynamodb-json.ts';
import { applyWrite, copyRow } from './apply-write.ts';
import type { ChangeStream, RowChange } from './change-stream.ts';
import { checkIndexKeys, MemoryIndex } from './memory-index.ts';
import { type CommitHooks, type HeldRow, RowHeldError } from './open-transaction.ts';

interface TableSettings {
  /** @default the strings `pk` and `sk` */
  readonly keys?: KeySchema;
  readonly indexes?: readonly IndexDefinition[];
  readonly stream?: Pick<ChangeStream, 'append'>;
  /** The field that holds a row's expiry time, in epoch seconds. */
  readonly ttl?: string;
}

interface Table extends Omit<TableSettings, 'keys'>, KeySchema {
  readonly name: string;
  /** The visible rows, by serialized key. */
  readonly rows: Map<string, { readonly key: PrimaryKey; readonly row: Row }>;
  /** The same rows in the order in which a query returns them. */
  readonly primaryIndex: MemoryIndex;
  readonly secondaryIndexes: ReadonlyMap<string, MemoryIndex>;
  /** The rows that open transactions hold, by serialized key. */
  readonly heldRows: Map<string, HeldRow>;
  /** While the secondary indexes are paused, this has the serialized keys of the rows that they must catch up on. */
  staleRows: Set<string> | undefined;
  readonly listeners: (() => void)[];
}

/** DynamoDB's limits. Field names count towards them. */
const maxRowBytes = 400 * 1024;
const maxTransactionBytes = 4 * 1024 * 1024;

/** Creates a store with the tables that `lanekeeper/infra` deploys, and the user's tables. */
export function createMemoryStore(
  stream: ChangeStream,
  userTables: readonly TableReference[],
): MemoryStore {
  const store = new MemoryStore({
    [tables.jobs]: { stream, indexes: jobIndexesWithTenants, ttl: 'ttl' },
  });
  for (const table of [tables.messages, ...userTables]) store.createPlainTable(table);
  return store;
}

export class MemoryStore implements Store {
  readonly #tables = new Map<string, Table>();
  #indexPauses = 0;

  constructor(definitions: Readonly<Record<string, TableSettings>>) {
    for (const [name, settings] of Object.entries(definitions))
      this.#tables.set(name, createTable(name, settings));
  }

  /** Creates an empty table without indexes or a stream. It replaces any table with the same name. */
  createPlainTable(table: TableReference): void {
    const { name, timeToLiveAttribute: ttl, ...keys } = resolveTable(table);
    this.#tables.set(name, createTable(name, { keys, ttl }));
  }

  knows(table: string): boolean {
    return this.#tables.has(table);
  }

  async read(table: string, key: PrimaryKey): Promise<Row | undefined> {
    return this.peek(table, key);
  }

  /**
   * Applies all the writes if all their conditions are met, and otherwise none. This is atomic, because there is no
   * `await` between checking the conditions and saving the changes.
   *
   * @param hooks - lets the caller keep this transaction open. Simulated workers pass it, but a test's own calls
   * normally don't
   * @throws RowHeldError if `hooks` is given and the conditions are met, but an open transaction holds one of the rows.
   * The caller then sleeps on the simulated clock, and commits again
   */
  async commit(
    writes: readonly StoreWrite[],
    scope?: InvocationScope,
    hooks?: CommitHooks,
  ): Promise<CommitResult> {
    checkWrites(writes);
    checkSizes(writes.map((write) => (write.kind === 'put' ? (write.fields as Row) : undefined)));
    ensureScopeOpen(scope);

    // A caller without hooks can't wait for an open transaction, because the simulated clock may be standing still. So
    // we immediately release the rows that this caller needs.
    if (hooks === undefined) for (const row of this.#listHeldRows(writes)) row.release();
    const oldRows = writes.map(({ table, key }) => findRow(this.#getTable(table), key));
    const index = writes.findIndex(({ when }, i) =>
      when.some((condition) => !evaluateCondition(condition, oldRows[i])),
    );
    if (index >= 0) return { kind: 'refused', index, ...includeRow(oldRows[index]) };
    if (this.#listHeldRows(writes).length > 0) throw new RowHeldError();

    const changes = writes.map((write, i) => ({
      table: this.#getTable(write.table),
      key: write.key,
      oldRow: oldRows[i],
      newRow: applyWrite(write, oldRows[i]),
    }));
    saveChanges(changes, hooks);

    // DynamoDB returns no rows from a transaction. Even a single condition check is sent as a transaction.
    if (writes.length > 1 || writes[0]?.kind === 'check') return { kind: 'committed' };
    return { kind: 'committed', ...includeRow(changes[0]?.newRow) };
  }

  async *query(table: string, query: RowQuery): AsyncIterable<Row> {
    const { primaryIndex, partitionKey, sortKey } = this.#getTable(table);
    checkKey(table, { pk: query.pk });
    const { pk, sk } = query.keyNames ?? { pk: 'pk', sk: 'sk' };
    if (partitionKey.name !== pk || (sortKey?.name ?? sk) !== sk) {
      const expected = [pk, sk].filter(Boolean).join(', ');
      const actual = [partitionKey.name, sortKey?.name].filter(Boolean).join(', ');
      throw unavailable(
        'key-mismatched',
        `the query expects table "${table}" to have the keys { ${expected} }, but the table has { ${actual} }. Use the same defineTable for the query as in your config`,
      );
    }
    const index = query.index === undefined ? primaryIndex : this.#getIndex(table, query.index);
    const keyNames = sortKey ? [pk, sk] : [pk];
    const { after } = query;
    const afterKey = after && Object.fromEntries(keyNames.map((name) => [name, after[name]]));
    const afterId = afterKey && serializeKey(afterKey as PrimaryKey);
    for (const row of index.query(query, afterId)) yield copyRow(row);
  }

  async *scan(table: string): AsyncIterable<Row> {
    const entries = [...this.#getTable(table).rows].sort(([a], [b]) => compareUtf8(a, b));
    for (const [, { row }] of entries) yield copyRow(row);
  }

  /** Like {@link read}, but synchronous. */
  peek(table: string, key: PrimaryKey): Row | undefined {
    const row = findRow(this.#getTable(table), key);
    return row && copyRow(row);
  }

  /** Returns the stored row without copying it. The caller must not change it. */
  rawRow(table: string, key: PrimaryKey): Row | undefined {
    return this.#getTable(table).rows.get(serializeKey(key))?.row;
  }

  /** Like {@link rawRow}, but if an open transaction holds the row, this returns the row's new version. */
  decidedRow(table: string, key: PrimaryKey): Row | undefined {
    const held = this.#findHeldRow(table, key);
    return held === undefined ? this.rawRow(table, key) : held.newRow;
  }

  hasOpenTransactions(): boolean {
    return [...this.#tables.values()].some(({ heldRows }) => heldRows.size > 0);
  }

  rawRows(table: string): readonly Row[] {
    return [...this.#getTable(table).rows.values()].map(({ row }) => row);
  }

  /** Returns the stored rows that an index contains, in no particular order. */
  rawIndexRows(table: string, index: string): readonly Row[] {
    return this.#getIndex(table, index).rows();
  }

  /** Returns the stored row with the lowest sort key in each partition of an index. */
  firstIndexRows(table: string, index: string): readonly Row[] {
    return this.#getIndex(table, index).firstRows();
  }

  /** Calls the listener whenever a row of the table is created or changed. */
  listen(table: string, listener: () => void): void {
    this.#getTable(table).listeners.push(listener);
  }

  /**
   * Stops updating the secondary indexes, to simulate that they lag behind. Returns a function that ends this pause,
   * and must be called only once. The indexes catch up when all pauses have ended.
   */
  pauseIndexes(): () => void {
    this.#indexPauses += 1;
    for (const table of this.#tables.values()) table.staleRows ??= new Set();
    return () => {
      if (--this.#indexPauses === 0)
        for (const table of this.#tables.values()) resumeIndexes(table);
    };
  }

  /** Deletes the rows whose TTL has passed, as DynamoDB does in the background. */
  deleteExpired(epochSeconds: number): void {
    for (const table of this.#tables.values()) {
      const { ttl } = table;
      if (ttl === undefined) continue;
      for (const [id, { key, row }] of [...table.rows])
        if (typeof row[ttl] === 'number' && row[ttl] <= epochSeconds && !table.heldRows.has(id))
          saveChange(table, { key, oldRow: row, newRow: undefined, isTtlDeletion: true });
    }
  }

  #listHeldRows(writes: readonly StoreWrite[]): readonly HeldRow[] {
    return writes.flatMap(({ table, key }) => this.#findHeldRow(table, key) ?? []);
  }

  #findHeldRow(table: string, key: PrimaryKey): HeldRow | undefined {
    const { heldRows } = this.#getTable(table);
    return heldRows.size === 0 ? undefined : heldRows.get(serializeKey(key));
  }

  #getIndex(table: string, name: string): MemoryIndex {
    const index = this.#getTable(table).secondaryIndexes.get(name);
    if (index !== undefined) return index;
    throw fatal('index-unknown', `table "${table}" has no index "${name}"`);
  }

  #getTable(name: string): Table {
    const table = this.#tables.get(name);
    if (table !== undefined) return table;
    const names = [...this.#tables.keys()].join(', ');
    throw unavailable(
      'table-unknown',
      `table "${name}" does not exist. Add it to the setting "uses" of a job, a queue or a consumer, or use one of: ${names}`,
    );
  }
}

function createTable(name: string, { keys = defaultKeySchema, ...settings }: TableSettings): Table {
  return {
    ...settings,
    ...keys,
    name,
    rows: new Map(),
    primaryIndex: new MemoryIndex({ pk: keys.partitionKey.name, sk: keys.sortKey?.name ?? '' }),
    secondaryIndexes: new Map(
      settings.indexes?.map(({ index, key, projects }) => [index, new MemoryIndex(key, projects)]),
    ),
    heldRows: new Map(),
    staleRows: undefined,
    listeners: [],
  };
}

function checkSizes(rows: readonly (Row | undefined)[]): void {
  const sizes = rows.map((row) => (row === undefined ? 0 : countRowBytes(row)));
  const largest = Math.max(...sizes);
  if (largest > maxRowBytes)
    throw fatal('row-too-large', `a row can have at most ${maxRowBytes} bytes, got ${largest}`);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  if (total > maxTransactionBytes)
    throw fatal(
      'commit-too-large',
      `the rows of one DynamoDB transaction can have at most ${maxTransactionBytes} bytes together, got ${total}. Make the rows smaller, for example by keeping large values in S3`,
    );
}

/** @throws Failure if the key is invalid or does not match the table's key schema */
function findRow(table: Table, key: PrimaryKey): Row | undefined {
  checkKey(table.name, key, table.sortKey?.name);
  const mismatch = findKeyMismatch(table, key);
  if (mismatch !== undefined) throw unavailable('key-mismatched', mismatch);
  return table.rows.get(serializeKey(key))?.row;
}

function serializeKey(key: PrimaryKey): string {
  return JSON.stringify(listKeyValues(key));
}

function includeRow(row: Row | undefined): { readonly row?: Row } {
  return row === undefined ? {} : { row: copyRow(row) };
}

/**
 * Saves the changes of a commit, or holds their rows if the hooks ask to keep the transaction open.
 *
 * @throws Failure if a new row is invalid. Nothing is saved in that case
 */
function saveChanges(
  changes: readonly (RowChange & { table: Table })[],
  hooks?: CommitHooks,
): void {
  checkSizes(changes.map(({ newRow }) => newRow));
  for (const { table, newRow = {} } of changes)
    for (const definition of table.indexes ?? []) checkIndexKeys(definition, newRow);

  // Only a transaction that changes several rows can be partly visible. `split` returns a function if the test has
  // injected that fault for this commit. The function releases the held rows one by one.
  const isSplittable = changes.filter(({ oldRow, newRow }) => oldRow !== newRow).length > 1;
  const releaseGradually = isSplittable ? hooks?.split() : undefined;
  if (releaseGradually) releaseGradually(changes.map((change) => holdRow(change.table, change)));
  else for (const change of changes) saveChange(change.table, change);
}

function holdRow(table: Table, change: RowChange): HeldRow {
  const id = serializeKey(change.key);
  const held: HeldRow = {
    newRow: change.newRow,
    isChanged: change.newRow !== change.oldRow,
    release() {
      // The row may have been released early, for a caller without hooks.
      if (table.heldRows.get(id) !== held) return;
      table.heldRows.delete(id);
      saveChange(table, change);
    },
  };
  table.heldRows.set(id, held);
  return held;
}

function saveChange(table: Table, change: RowChange): void {
  const { key, newRow } = change;
  const id = serializeKey(key);
  if (newRow === undefined) table.rows.delete(id);
  else table.rows.set(id, { key: { ...key }, row: newRow });
  table.primaryIndex.save(id, newRow);
  if (table.staleRows === undefined) updateIndexes(table, id);
  else table.staleRows.add(id);
  table.stream?.append(change);
  if (newRow !== undefined) for (const listener of table.listeners) listener();
}

function updateIndexes({ rows, secondaryIndexes }: Table, id: string): void {
  for (const index of secondaryIndexes.values()) index.save(id, rows.get(id)?.row);
}

function resumeIndexes(table: Table): void {
  for (const id of table.staleRows ?? []) updateIndexes(table, id);
  table.staleRows = undefined;
  for (const listener of table.listeners) listener();
}
