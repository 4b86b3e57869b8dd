/*
 * Keeps rows sorted and answers queries, for the in-memory DynamoDB of `startLocal`. A table has one `MemoryIndex` for
 * its primary key, and one for each secondary index. `pk` stands for the partition key, and `sk` for the sort key.
 */

import { fatal } from '../../core/failures/failure.ts';
import type { Row, RowQuery } from '../../core/ports/store.ts';
import { compareKeyValues, formatKeyValue } from '../../core/ports/table.ts';
import type { IndexDefinition } from '../../core/stored/names.ts';
import { countRowBytes } from '../../core/values/dynamodb-json.ts';
import { isNumeric } from '../../core/values/dynamodb-number.ts';
import { SortedList } from '../sorted-list.ts';

/** A row in an index. `id` is the row's serialized primary key, which also orders rows with the same sort key. */
interface Entry {
  readonly id: string;
  readonly sortKey: unknown;
  row: Row;
}

/** DynamoDB ends a page of results with the row that brings the page to this size. */
const maxPageBytes = 1024 * 1024;

/** The rows of a table or an index, sorted within each partition. An index omits a row if a key field is missing. */
export class MemoryIndex {
  readonly #key: IndexDefinition['key'];
  readonly #projectedFields: readonly string[] | undefined;
  readonly #entries = new Map<string, Entry>();
  readonly #partitions = new Map<string, SortedList<Entry>>();

  /**
   * @param key - the names of the two key fields
   * @param projects - the fields that a secondary index returns besides the keys. Leave it out for the table itself,
   * which returns all fields and needs no sort key.
   */
  constructor(key: IndexDefinition['key'], projects?: readonly string[]) {
    this.#key = key;
    this.#projectedFields = projects && ['pk', 'sk', key.pk, key.sk, ...projects];
  }

  /** Adds or replaces the row with this id, or removes it if `row` is `undefined`. */
  save(id: string, row: Row | undefined): void {
    const { pk, sk } = this.#key;
    const old = this.#entries.get(id);
    const keepsItsPlace = old && row && old.row[pk] === row[pk] && old.sortKey === row[sk];
    if (keepsItsPlace) {
      old.row = row;
      return;
    }
    if (old !== undefined) this.#remove(old);
    if (row?.[pk] === undefined) return;
    const isSecondaryIndex = this.#projectedFields !== undefined;
    if (isSecondaryIndex && row[sk] === undefined) return;
    const entry = { id, sortKey: row[sk], row };
    const partition =
      this.#partitions.get(toPartitionId(row[pk])) ?? new SortedList(compareEntries);
    partition.add(entry);
    this.#partitions.set(toPartitionId(row[pk]), partition);
    this.#entries.set(id, entry);
  }

  /**
   * Yields the matching rows. Each page is a snapshot that is taken when the caller asks for the page's first row. As
   * on DynamoDB, a later page therefore sees writes that were made during the query.
   *
   * @param afterId - the id of the row `query.after`
   */
  *query(query: RowQuery, afterId = ''): Generator<Row> {
    const { limit = Number.POSITIVE_INFINITY, pageSize = limit } = query;
    const row = query.after;
    let after: Entry | undefined = row && { id: afterId, sortKey: row[this.#key.sk], row };
    for (let remaining = limit; remaining > 0;) {
      const page = this.#readPage(query, Math.min(pageSize, remaining), after);
      yield* page.rows;
      if (page.last === undefined) return;
      after = page.last;
      remaining -= page.rows.length;
    }
  }

  rows(): readonly Row[] {
    return Array.from(this.#entries.values(), ({ row }) => row);
  }

  /** Returns the row with the lowest sort key from each partition. */
  firstRows(): readonly Row[] {
    return [...this.#partitions.values()]
      .flatMap((partition) => partition.first() ?? [])
      .map(({ row }) => row);
  }

  #remove(entry: Entry): void {
    const pk = toPartitionId(entry.row[this.#key.pk]);
    const partition = this.#partitions.get(pk);
    partition?.delete(entry);
    if (partition?.size === 0) this.#partitions.delete(pk);
    this.#entries.delete(entry.id);
  }

  /**
   * Reads the page that follows the entry `after`. A full page also returns its `last` entry, after which the next page
   * begins. Like DynamoDB's `LastEvaluatedKey`, it is set even if no more rows follow.
   */
  #readPage(query: RowQuery, size: number, after?: Entry): { rows: Row[]; last?: Entry } {
    const rows: Row[] = [];
    let bytes = 0;
    for (const entry of this.#selectEntries(query, after)) {
      const row = this.#project(entry.row);
      rows.push(row);
      bytes += countRowBytes(row);
      if (rows.length >= size || bytes >= maxPageBytes) return { rows, last: entry };
    }
    return { rows };
  }

  /** Yields the entries whose sort keys match the query, in the query's order. */
  *#selectEntries(query: RowQuery, after?: Entry): Generator<Entry> {
    const { pk, prefix, startAt = prefix, endAt, descending } = query;
    const isTooLow = ({ sortKey }: Entry) =>
      startAt !== undefined && compareKeyValues(sortKey, startAt) < 0;
    const isTooHigh = ({ sortKey }: Entry) => {
      if (prefix === undefined) return endAt !== undefined && compareKeyValues(sortKey, endAt) > 0;
      return compareKeyValues(sortKey, prefix) > 0 && !hasPrefix(sortKey, prefix);
    };
    // The first page skips the entries before the query's range. A later page skips up to and including `after`.
    const isSkipped = (entry: Entry) => {
      if (after === undefined) return descending ? isTooHigh(entry) : isTooLow(entry);
      const order = compareEntries(entry, after);
      return descending ? order >= 0 : order <= 0;
    };
    const partition = this.#partitions.get(toPartitionId(pk));
    const entries = descending ? partition?.descend(isSkipped) : partition?.ascend(isSkipped);
    for (const entry of entries ?? []) {
      if (isTooLow(entry) || isTooHigh(entry)) return;
      yield entry;
    }
  }

  #project(row: Row): Row {
    if (this.#projectedFields === undefined) return row;
    const fields = this.#projectedFields.filter((field) => row[field] !== undefined);
    return Object.fromEntries(fields.map((field) => [field, row[field]]));
  }
}

function compareEntries(a: Entry, b: Entry): number {
  const bySortKey = compareKeyValues(a.sortKey, b.sortKey);
  if (bySortKey) return bySortKey;
  if (a.id === b.id) return 0;
  return a.id < b.id ? -1 : 1;
}

/**
 * Converts a partition key to text, for use as the key of a `Map`. The raw value wouldn't work, because two equal
 * binary keys are different objects, and the same number can be a `number` or a bigint.
 */
const toPartitionId = (value: unknown): string =>
  typeof value === 'string' ? value : formatKeyValue(value);

function hasPrefix(sortKey: unknown, prefix: string | Uint8Array): boolean {
  if (typeof prefix === 'string') return String(sortKey).startsWith(prefix);
  return compareKeyValues((sortKey as Uint8Array).subarray(0, prefix.length), prefix) === 0;
}

/**
 * Checks that a row's values for an index's two key fields have the types that the index requires. Either field may be
 * missing. A field that is present is checked even if the row stays out of the index because the other is missing.
 *
 * @throws Failure `write-invalid`
 */
export function checkIndexKeys({ index, key, sortKeyType }: IndexDefinition, row: Row): void {
  for (const field of [key.pk, key.sk]) {
    const value = row[field];
    const needsNumber = field === key.sk && sortKeyType === 'N';
    const isValid = needsNumber ? isNumeric(value) : typeof value === 'string' && value !== '';
    if (value === undefined || isValid) continue;
    throw fatal(
      'write-invalid',
      `"${field}" is a key of the index "${index}", so it must be ${needsNumber ? 'a number' : 'a non-empty string'}`,
    );
  }
}
