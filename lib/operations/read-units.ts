import { countRowBytes } from '../core/dynamodb-json.ts';
import { overrideBackend } from '../ports/backend.ts';
import type { Row, RowQuery, Store } from '../ports/store.ts';
import type { Source } from './source.ts';

export interface ReadMeter {
  /** Reads from the same place as the original. */
  readonly source: Source;
  /** Returns the read units that DynamoDB charges for the reads so far. */
  getUnits(): number;
}

/** DynamoDB charges one unit for each 4 KB that a request reads, at least one, and half as much for an index. */
const bytesPerUnit = 4096;

/** Calculates what the reads of a source cost, from the sizes of the rows that they return. */
export function meterReads(source: Source): ReadMeter {
  const { store } = source.backend;
  let units = 0;

  function charge(bytes: number, isIndex = false): void {
    units += Math.max(1, Math.ceil(bytes / bytesPerUnit)) / (isIndex ? 2 : 1);
  }

  async function* chargePages(rows: AsyncIterable<Row>, { index, pageSize }: Partial<RowQuery>) {
    let page = { rows: 0, bytes: 0 };
    try {
      for await (const row of rows) {
        if (page.rows === pageSize) {
          charge(page.bytes, index !== undefined);
          page = { rows: 0, bytes: 0 };
        }
        page = { rows: page.rows + 1, bytes: page.bytes + countRowBytes(row) };
        yield row;
      }
    } finally {
      charge(page.bytes, index !== undefined);
    }
  }

  const meteredStore: Store = {
    knows: (table) => store.knows(table),
    commit: (writes, scope) => store.commit(writes, scope),
    query: (table, query) => chargePages(store.query(table, query), query),
    scan: (table, position) => chargePages(store.scan(table, position), {}),
    async read(table, key) {
      const row = await store.read(table, key);
      charge(countRowBytes(row ?? {}));
      return row;
    },
  };
  const backend = overrideBackend(source.backend, { store: meteredStore });
  return { source: { ...source, backend }, getUnits: () => units };
}
