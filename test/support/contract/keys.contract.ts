import { beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Store, StoreCondition, StoreWrite } from '../../../lib/core/ports/store.ts';
import type { PrimaryKey, TableReference } from '../../../lib/core/ports/table.ts';
import {
  defineConsumer,
  defineTable,
  deltaProjection,
  snapshotProjection,
  type Table,
} from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createContext, createRecord, createSqsEvent, createTestBackend } from '../backend.ts';
import { copyJob, createCopyJobRow, deliverEvents, getEnvelopes, storeJobs } from '../copy-job.ts';
import { createQueueHandler } from '../queues.ts';

interface KeyCase {
  readonly table: Table;
  /** Each test uses its own numbers, so all share one table. */
  buildKey(n: number): PrimaryKey;
}

const cases: readonly KeyCase[] = [
  {
    table: defineTable({
      name: 'orders',
      item: z.looseObject({ orderId: z.string() }),
      partitionKey: 'orderId',
    }),
    buildKey: (n) => ({ orderId: `order-${n}` }),
  },
  {
    table: defineTable({
      name: 'shop',
      item: z.looseObject({ PK: z.string(), SK: z.string() }),
      partitionKey: 'PK',
      sortKey: 'SK',
    }),
    buildKey: (n) => ({ SK: `order-${n}`, PK: 'customer' }),
  },
  {
    // Both names are reserved words of DynamoDB, and the sort keys would be equal as JavaScript numbers.
    table: defineTable({
      name: 'numbers',
      item: z.looseObject({ year: z.number(), count: z.bigint() }),
      partitionKey: { name: 'year', type: 'number' },
      sortKey: { name: 'count', type: 'number' },
    }),
    buildKey: (n) => ({ year: 0, count: 2n ** 64n + BigInt(n) }),
  },
  {
    // A cursor has a sequence too, which the sort key must not replace.
    table: defineTable({
      name: 'bytes',
      item: z.looseObject({ hash: z.instanceof(Uint8Array), sequence: z.number() }),
      partitionKey: { name: 'hash', type: 'binary' },
      sortKey: { name: 'sequence', type: 'number' },
    }),
    buildKey: (n) => ({ hash: Uint8Array.of(0, 255 - n), sequence: 1.5 }),
  },
];

const job = createCopyJobRow('a', { events: 3 });
const events = getEnvelopes(job);
const absent: StoreCondition = { kind: 'absent', guard: 'new' };
const present: StoreCondition = { kind: 'present', guard: 'known' };

/** Runs writes, handlers and projections on tables whose keys are not `pk` and `sk`. */
export function keysContract(
  name: string,
  openStore: (tables: readonly TableReference[]) => Promise<Store>,
): void {
  describe(`tables with other keys in ${name}`, () => {
    let store: Store;
    beforeAll(async () => {
      store = await openStore(['cursors', ...cases.map(({ table }) => table)]);
      await storeJobs({ store }, job);
    });

    describe.each(cases)('$table.name', ({ table, buildKey }) => {
      const holdsRecords = table.partitionKey.type !== 'number';
      const locate = (n: number) => ({ table: table.name, key: buildKey(n) });
      const read = (n: number) => store.read(table.name, buildKey(n));
      const increment = (n: number): StoreWrite => ({
        ...locate(n),
        kind: 'update',
        when: [],
        add: { sum: 1 },
      });
      const count = (n: number) => ({ update: table, key: buildKey(n), add: { sum: 1 } });
      const createBackend = () => ({ ...createTestBackend(), store });
      const defineProjections = (snapshotRow: number, sumRow: number) => [
        snapshotProjection({
          name: 'latest',
          events: copyJob,
          table,
          change: ({ sequence }) => ({
            kind: 'put',
            key: buildKey(snapshotRow),
            fields: { latest: sequence },
          }),
        }),
        deltaProjection({
          name: `sum-${sumRow}`,
          events: copyJob,
          table,
          ...(!holdsRecords && { cursorTable: 'cursors' }),
          onGap: 'fill',
          change: ({ sequence }) => ({
            kind: 'add',
            key: buildKey(sumRow),
            add: { sum: 10 ** sequence },
          }),
        }),
      ];

      it('creates a row only once, and deletes it only if it exists', async () => {
        const put: StoreWrite = { ...locate(1), kind: 'put', when: [absent], fields: { a: 1 } };
        const deletion: StoreWrite = { ...locate(1), kind: 'delete', when: [present] };
        const row = { ...buildKey(1), a: 1 };

        expect(await store.commit([put])).toEqual({ kind: 'committed', row });
        expect(await store.commit([put])).toEqual({ kind: 'refused', index: 0, row });
        expect(await store.commit([deletion])).toEqual({ kind: 'committed' });
        expect(await store.commit([deletion])).toEqual({ kind: 'refused', index: 0 });
      });

      it('commits several rows together, and treats pk as an ordinary field', async () => {
        await store.commit([
          increment(2),
          { ...locate(3), kind: 'update', when: [absent], set: { pk: 'a' } },
          { ...locate(4), kind: 'check', when: [] },
        ]);

        expect(await Promise.all([2, 3, 4].map(read))).toEqual([
          { ...buildKey(2), sum: 1 },
          { ...buildKey(3), pk: 'a' },
          undefined,
        ]);
      });

      it('refuses two writes to one row, in whatever order their keys are written', async () => {
        const key = Object.fromEntries(Object.entries(buildKey(5)).toReversed());

        await expect(store.commit([increment(5), { ...increment(5), key }])).rejects.toMatchObject({
          code: 'writes-collide',
        });
      });

      it('refuses to update a key', async () => {
        await expect(
          store.commit([{ ...locate(5), kind: 'update', when: [], set: buildKey(6) }]),
        ).rejects.toThrow("an update can't change the key field");
      });

      it('waits for a fix if a key has other names', async () => {
        await expect(store.read(table.name, { id: 'a' })).rejects.toMatchObject({
          code: 'key-mismatched',
          action: 'wait',
          message: expect.stringContaining('{ id: string }'),
        });
      });

      it("saves a message's writes once", async () => {
        const backend = createBackend();
        const handler = createQueueHandler(
          {
            parse: String,
            uses: [table],
            handle: async (_, { done }) => done({ writes: [count(7)] }),
          },
          backend,
        );
        const event = createSqsEvent(createRecord(`A-${table.name}`));

        await handler(event, createContext(backend));
        await handler(event, createContext(backend));

        expect(await read(7)).toEqual({ ...buildKey(7), sum: 1 });
      });

      it("saves a consumer's writes once per event", async () => {
        const backend = createBackend();
        const handler = createHandlerOn(
          defineConsumer({
            name: `counter-${table.name}`,
            events: copyJob,
            uses: [table],
            handle: async (_, { done }) => done({ writes: [count(8)] }),
          }),
          backend,
        );

        expect(await deliverEvents(backend, handler, [...events, ...events])).not.toContain(false);
        expect(await read(8)).toEqual({ ...buildKey(8), sum: 3 });
      });

      it('projects events that arrive in the wrong order', async () => {
        const backend = createBackend();
        const handler = createHandlerOn(
          defineConsumer({ name: 'c', events: copyJob, projections: defineProjections(9, 10) }),
          backend,
        );

        expect(await deliverEvents(backend, handler, events.toReversed())).not.toContain(false);
        expect([await read(9), await read(10)]).toMatchObject([{ latest: 3 }, { sum: 1110 }]);
      });

      it('projects events that arrive twice without counting twice', async () => {
        const backend = createBackend();
        const handler = createHandlerOn(
          defineConsumer({ name: 'c', events: copyJob, projections: defineProjections(11, 12) }),
          backend,
        );

        expect(await deliverEvents(backend, handler, [...events, ...events])).not.toContain(false);
        expect([await read(11), await read(12)]).toMatchObject([{ latest: 3 }, { sum: 1110 }]);
      });
    });
  });
}
