// Reads the first entries of the indexes of the table `jobs`. The cost is the same for a table of any size.

import type { JobId } from '../../core/ids.ts';
import { dueIndex, errorsIndex, tables } from '../../core/resources.ts';
import type { Instant } from '../../core/time.ts';
import { type DuePartition, listDueKeys } from '../../jobs/due.ts';
import { listErrorKeys } from '../../jobs/errors.ts';
import { parseJobId } from '../../jobs/job-row.ts';
import type { Row, RowQuery, Store } from '../../ports/store.ts';
import { found, readSection, type Section } from '../section.ts';

export interface DueEntry {
  readonly id: JobId;
  readonly dueAt: Instant;
  /** The partition key of the line in which the job waits. */
  readonly line: string | undefined;
}

/** A query of an index costs half a read unit for its first 4 KB, even if it finds nothing. This many entries fit into that. */
export const entriesPerShard = 16;

/** Reads the entries of a partition of `due` that are due first, in that order. */
export function readDue(
  store: Store,
  partition: DuePartition,
): Promise<Section<readonly DueEntry[]>> {
  return readSection(async () => {
    const { kind, value } = await readShards(store, listDueKeys(partition), {
      index: dueIndex.index,
    });
    const entries = value.map((row) => ({
      id: parseJobId(row),
      dueAt: Number(row['dueAt']) as Instant,
      line: Object(row['entry']).pk,
    }));
    return { kind, value: entries.sort((a, b) => a.dueAt - b.dueAt) };
  });
}

/** Reads the ids of the failed jobs with one name, newest first. */
export function readFailed(store: Store, name: string): Promise<Section<readonly JobId[]>> {
  return readSection(async () => {
    const keys = listErrorKeys(name, 'failed');
    const { kind, value } = await readShards(store, keys, {
      index: errorsIndex.index,
      descending: true,
    });
    const newestFirst = value.toSorted((a, b) => Number(b['errorAt']) - Number(a['errorAt']));
    return { kind, value: newestFirst.map(parseJobId) };
  });
}

async function readShards(store: Store, keys: readonly string[], query: Omit<RowQuery, 'pk'>) {
  const pages = await Promise.all(
    keys.map((pk) => queryRows(store, { ...query, pk, limit: entriesPerShard })),
  );
  return found(
    pages.flat(),
    pages.some(({ length }) => length === entriesPerShard),
  );
}

/** The query must have a limit, so that no page reads more as the table grows. */
export async function queryRows(
  store: Store,
  query: RowQuery & { readonly limit: number },
  table: string = tables.jobs,
): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for await (const row of store.query(table, query)) rows.push(row);
  return rows;
}
