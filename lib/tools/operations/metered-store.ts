import type { Backend } from '../../core/ports/backend.ts';
import type { CommitResult, Row, RowQuery, Store } from '../../core/ports/store.ts';
import type { PrimaryKey } from '../../core/ports/table.ts';
import { countRowBytes } from '../../core/values/dynamodb-json.ts';

const bytesPerUnit = 4 * 1024;

/** Wraps a DynamoDB store and counts its reads, so that the CLI can show progress and the web console the cost. */
export class MeteredStore implements Store {
  rows = 0;
  /**
   * An estimate of the DynamoDB read units used so far. Reading 4 KB from a table costs one unit. An index costs half
   * as much, because its reads are eventually consistent ("Read consistency", DynamoDB developer guide).
   */
  units = 0;
  readonly #backend: Pick<Backend, 'store'>;

  /** We open the backend's store only at the first request, because a deployment may have queues but no tables. */
  constructor(backend: Pick<Backend, 'store'>) {
    this.#backend = backend;
  }

  knows(table: string): boolean {
    return this.#backend.store.knows(table);
  }

  async read(table: string, key: PrimaryKey): Promise<Row | undefined> {
    const row = await this.#backend.store.read(table, key);
    if (row !== undefined) this.rows += 1;
    this.#countUnits(row === undefined ? 0 : countRowBytes(row));
    return row;
  }

  commit(...args: Parameters<Store['commit']>): Promise<CommitResult> {
    return this.#backend.store.commit(...args);
  }

  query(table: string, query: RowQuery): AsyncIterable<Row> {
    return this.#countRows(this.#backend.store.query(table, query), query.index !== undefined);
  }

  scan(...args: Parameters<Store['scan']>): AsyncIterable<Row> {
    return this.#countRows(this.#backend.store.scan(...args));
  }

  async *#countRows(rows: AsyncIterable<Row>, isIndex = false): AsyncGenerator<Row> {
    let bytes = 0;
    try {
      for await (const row of rows) {
        // We count each row as it arrives, so that the CLI's progress keeps moving during a long read.
        this.rows += 1;
        bytes += countRowBytes(row);
        yield row;
      }
    } finally {
      this.#countUnits(bytes, isIndex);
    }
  }

  #countUnits(bytes: number, isIndex = false): void {
    // DynamoDB rounds up to the next 4 KB, and also charges for a read that finds nothing.
    this.units += Math.max(1, Math.ceil(bytes / bytesPerUnit)) * (isIndex ? 0.5 : 1);
  }
}
