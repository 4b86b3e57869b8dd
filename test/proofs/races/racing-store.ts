import {
  type CommitResult,
  contentionFailure,
  type Row,
  type RowQuery,
  type Store,
  type StoreWrite,
} from '../../../lib/core/ports/store.ts';
import type { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { type HeldRow, RowHeldError } from '../../../lib/local/dynamodb/open-transaction.ts';

type Action = () => Promise<unknown>;
type WriteFilter = (write: StoreWrite) => boolean;

/** Selects the writes to rows whose key, written as `<pk> <sk>`, matches a pattern. */
export const toRow =
  (pattern: RegExp): WriteFilter =>
  ({ key }) =>
    pattern.test(`${key['pk']} ${key['sk']}`);

/** Selects the writes that create a job: its row and its waiter row. */
export const creating =
  (key: string): WriteFilter =>
  (write) =>
    write.kind === 'put' && (Object(write.fields).job ?? write.fields).key === key;

/** A store in which a test decides what happens between two requests, and which rows of a transaction are visible. */
export class RacingStore implements Store {
  readonly #store: MemoryStore;
  #delay: { readonly filter: WriteFilter; readonly action: Action } | undefined;
  #duringQuery: Action | undefined;
  #beforeAnswer: Action | undefined;
  #isHidden: WriteFilter | undefined;
  #hiddenRows: readonly HeldRow[] = [];
  /** How many rows all queries have read. */
  queriedRows = 0;

  constructor(store: MemoryStore) {
    this.#store = store;
  }

  /** Holds back the next commit with such a write until the action has finished. */
  before(filter: WriteFilter, action: Action): void {
    this.#delay = { filter, action };
  }

  /** Lets the next query pass all places but the last one before the action, and the last one after it. */
  duringNextQuery(action: Action): void {
    this.#duringQuery = action;
  }

  /** Lets the next query read its rows, and holds back its answer until the action has finished. */
  beforeNextAnswer(action: Action): void {
    this.#beforeAnswer = action;
  }

  /** The next transaction with such writes commits, but their rows stay as they were until {@link reveal}. */
  hide(filter: WriteFilter): void {
    this.#isHidden = filter;
  }

  reveal(): void {
    if (this.#hiddenRows.length === 0) throw new Error('no row was hidden');
    for (const row of this.#hiddenRows) row.release();
    this.#hiddenRows = [];
  }

  /** Whether a planned race has not happened, so that the test shows nothing. */
  get hasUnusedPlan(): boolean {
    return Boolean(this.#delay ?? this.#duringQuery ?? this.#beforeAnswer ?? this.#isHidden);
  }

  readonly knows: Store['knows'] = (table) => this.#store.knows(table);
  readonly read: Store['read'] = (table, key) => this.#store.read(table, key);
  readonly scan: Store['scan'] = (table) => this.#store.scan(table);

  /** It takes no scope, because a request that is under way can arrive after the end of its invocation. */
  async commit(writes: readonly StoreWrite[]): Promise<CommitResult> {
    const delay = this.#delay;
    if (delay !== undefined && writes.some(delay.filter)) {
      this.#delay = undefined;
      await delay.action();
    }
    try {
      return await this.#store.commit(writes, undefined, { split: () => this.#split(writes) });
    } catch (error) {
      throw error instanceof RowHeldError ? contentionFailure('conflict', writes) : error;
    }
  }

  async *query(table: string, query: RowQuery): AsyncIterable<Row> {
    const action = this.#duringQuery;
    this.#duringQuery = undefined;
    yield* await this.#readAll(table, query);
    if (action === undefined) return;
    await action();
    yield* (await this.#readAll(table, query)).slice(-1);
  }

  async #readAll(table: string, query: RowQuery): Promise<readonly Row[]> {
    const rows: Row[] = [];
    for await (const row of this.#store.query(table, query)) rows.push(row);
    this.queriedRows += rows.length;
    const action = this.#beforeAnswer;
    this.#beforeAnswer = undefined;
    await action?.();
    return rows;
  }

  #split(writes: readonly StoreWrite[]) {
    const isHidden = this.#isHidden;
    if (isHidden === undefined || !writes.some(isHidden)) return undefined;
    this.#isHidden = undefined;
    return (rows: readonly HeldRow[]) => {
      this.#hiddenRows = rows.filter((_, index) => isHidden(writes[index] as StoreWrite));
      for (const row of rows) if (!this.#hiddenRows.includes(row)) row.release();
    };
  }
}
