// The jobs of the stress test. Their table is in the test's process, and the relays reach it through messages.
import { randomInt, randomUUID } from 'node:crypto';
import { defineJob } from 'lanekeeper';
import type { Postgres } from 'lanekeeper/postgres';
import type { PoolClient } from 'pg';
import * as v from 'valibot';
import type { Row, Store } from '../../../lib/core/ports/store.ts';
import { isJobRow } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { type JobRow, parseJobRow } from '../../../lib/jobs/row/job-row.ts';
import { listRecords } from '../../../lib/jobs/row/records.ts';
import type { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';

/** No worker runs it, so it takes notifications until it is cancelled. */
const order = defineJob({
  name: 'order',
  input: v.string(),
  group: (customer) => customer,
  notifications: { note: v.null() },
  async run() {},
});

/** The life of one job: each call commits with its own transaction, and is known by the id that it returns. */
export function planCalls(postgres: Postgres<PoolClient>) {
  const key = randomUUID();
  const notify = (id: string) => (tx: PoolClient) =>
    postgres.notify(tx, order, key, { name: 'note', id, data: null }).then(() => id);
  const calls = [
    (tx: PoolClient) =>
      postgres.submit(tx, order, { key, input: `${randomInt(3)}` }).then(() => `submit-${key}`),
    ...[1, 2].map((number) => notify(`${number}-${key}`)),
    (tx: PoolClient) => postgres.cancel(tx, order, key).then(() => `cancel-${key}`),
  ];
  return { key, calls };
}

/** Returns the ids of the calls that have taken effect, those of each job in the order in which they did. */
export function listAppliedCalls(store: MemoryStore): readonly string[] {
  return store
    .rawRows(tables.jobs)
    .filter(isJobRow)
    .map((row) => parseJobRow(row) as JobRow)
    .flatMap((job) => [
      `submit-${job.key}`,
      ...listRecords(job, 'notification')
        .toSorted(([, a], [, b]) => a.position - b.position)
        .map(([id]) => id),
      // A cancelled job takes no notification, so one that came too late is missing here.
      ...(job.status === 'cancelled' ? [`cancel-${job.key}`] : []),
    ]);
}

export type StoreCall = readonly [method: 'read' | 'commit' | 'query', ...args: unknown[]];

export async function answerStoreCall(store: Store, [method, ...args]: StoreCall) {
  const result = await Reflect.apply(store[method], store, args);
  if (method !== 'query') return result;
  const rows: Row[] = [];
  for await (const row of result) rows.push(row);
  return rows;
}

export function createRemoteStore(ask: (call: StoreCall) => Promise<never>): Store {
  return {
    knows: () => true,
    read: (table, key) => ask(['read', table, key]),
    commit: (writes) => ask(['commit', writes]),
    async *query(table, query) {
      yield* (await ask(['query', table, query])) as Row[];
    },
    scan() {
      throw new Error('the relay never scans');
    },
  };
}
