import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { buildCursorKey, isCursorKey, resolveTable } from '../../lib/core/ports/table.ts';
import {
  defineConsumer,
  defineJob,
  defineTable,
  deltaProjection,
  snapshotProjection,
} from '../../lib/index.ts';
import { createMemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { createTestBackend } from '../support/backend.ts';
import { keysContract } from '../support/contract/keys.contract.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getDeadLetterCodes,
  getEnvelopes,
} from '../support/copy-job.ts';

const orders = defineTable({
  name: 'orders',
  item: z.looseObject({ orderId: z.number().or(z.bigint()) }),
  partitionKey: { name: 'orderId', type: 'number' },
});
const shop = defineTable({
  name: 'shop',
  item: z.looseObject({ PK: z.string(), SK: z.string() }),
  partitionKey: 'PK',
  sortKey: 'SK',
  timeToLiveAttribute: 'expiresAt',
});

function createBackend() {
  const backend = createTestBackend();
  return { ...backend, store: createMemoryStore(backend.stream, [orders, shop, 'plain']) };
}

keysContract('memory', async (tables) => createMemoryStore(createTestBackend().stream, tables));

describe('a table with its own keys', () => {
  it('receives the writes of a job', async () => {
    const ship = defineJob({
      name: 'ship',
      input: z.null(),
      uses: [orders],
      run: async ({ complete }) =>
        complete({
          writes: [
            {
              update: orders,
              key: { orderId: 7n },
              add: { parcels: 1 },
            },
          ],
        }),
    });
    await using local = await startLocal({ jobs: [ship] });

    await local.jobs.submit(ship, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(local.row('orders', { orderId: 7 })).toEqual({ orderId: 7, parcels: 1 });
  });

  it('expires tombstones by its own attribute', async () => {
    const backend = createBackend();
    const projection = snapshotProjection({
      name: 'open',
      events: copyJob,
      table: shop,
      change: () => ({ kind: 'remove', key: { PK: 'a', SK: 'b' } }),
    });
    const handler = createHandlerOn(
      defineConsumer({ name: 'c', events: copyJob, projections: [projection] }),
      backend,
    );
    await deliverEvents(backend, handler, getEnvelopes(createCopyJobRow('a', { events: 1 })));
    const expiresAt = backend.clock.now() / 1_000 + 36 * 86_400;

    expect(backend.store.rawRows('shop')).toMatchObject([{ _removed: true, expiresAt }]);
    backend.store.deleteExpired(expiresAt);
    expect(backend.store.rawRows('shop')).toEqual([]);
  });

  it("refuses a projection's row that no read could parse", async () => {
    const backend = createBackend();
    const table = defineTable({
      name: 'plain',
      item: z.object({ pk: z.string(), sk: z.string(), pages: z.number() }),
      partitionKey: 'pk',
      sortKey: 'sk',
    });
    const projection = snapshotProjection({
      name: 'list',
      events: copyJob,
      table,
      change: () => ({ kind: 'put', key: { pk: 'a', sk: 'b' }, fields: { pagse: 1 } }),
    });
    const handler = createHandlerOn(
      defineConsumer({ name: 'c', events: copyJob, projections: [projection] }),
      backend,
    );

    await deliverEvents(backend, handler, getEnvelopes(createCopyJobRow('a', { events: 1 })));

    expect(getDeadLetterCodes(backend)).toEqual(['item-invalid']);
    expect(backend.store.rawRows('plain')).toEqual([]);
  });

  it("has cursors that the console can tell from the user's rows", () => {
    const table = defineTable({
      name: 'files',
      item: z.object({ hash: z.instanceof(Uint8Array) }),
      partitionKey: { name: 'hash', type: 'binary' },
    });

    expect(isCursorKey(buildCursorKey(resolveTable(table), 'totals#job'))).toBe(true);
    expect(isCursorKey({ hash: Uint8Array.of(1) })).toBe(false);
    expect(isCursorKey({ PK: 'user#1', SK: 'cursor#7' })).toBe(false);
  });

  it.each([
    [
      'orders',
      { orderId: '7' },
      'key-mismatched',
      'must be { orderId: number }, got { orderId: string }',
    ],
    ['orders', { orderId: 7, line: 1 }, 'key-mismatched', 'got { orderId: number, line: number }'],
    ['plain', { pk: 'a' }, 'key-mismatched', 'must be { pk: string, sk: string }'],
    ['orders', { orderId: undefined }, 'key-invalid', 'got { orderId: undefined }'],
    ['orders', {}, 'key-invalid', 'one or two'],
    ['orders', { orderId: Number.NaN }, 'number-invalid', 'got NaN'],
    ['shop', { PK: new Uint8Array(), SK: 'a' }, 'key-empty', 'an empty value for "PK"'],
    ['shop', { PK: 'a', SK: 'a'.repeat(1025) }, 'key-too-long', 'at most 1024 bytes, got 1025'],
  ])('refuses a wrong key of %s (%#)', async (table, key, code, text) => {
    await expect(createBackend().store.read(table, key as never)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
  });

  it('refuses a query with the names of other keys, as DynamoDB would', async () => {
    const rows = createBackend().store.query('shop', { pk: 'a' });

    await expect(rows[Symbol.asyncIterator]().next()).rejects.toThrow(
      'expects table "shop" to have the keys { pk, sk }',
    );
  });

  it.each([
    [
      {},
      'its progress in the table "orders", because that table has a numeric partition key or belongs to lanekeeper. Set "cursorTable" to one of your own tables',
    ],
    [{ cursorTable: 'messages' }, 'its progress in the table "messages"'],
    [{ cursorTable: 'none' }, 'needs the table "none"'],
  ])('refuses a delta projection with %o if its partition key is a number', (settings, message) => {
    const define = () =>
      deltaProjection({
        name: 'sums',
        events: copyJob,
        table: orders,
        onGap: 'block',
        change: () => ({ kind: 'skip' }),
        ...settings,
      });

    expect(() =>
      createHandlerOn(
        defineConsumer({ name: 'c', events: copyJob, projections: [define()] }),
        createBackend(),
      ),
    ).toThrow(message);
  });
});

it.each([
  [{ name: 'jobs' }, 'other than jobs, messages, got "jobs"'],
  [{ item: undefined }, 'the setting "item" of table "shop" must be a Standard Schema'],
  [{ partitionKey: 7 }, 'partitionKey of table "shop" must be the name of a string attribute'],
  [{ sortKey: { name: 'SK', type: 'S' } }, 'got {"name":"SK","type":"S"}'],
  [{ sortKey: shop.partitionKey }, 'got ["PK","PK","expiresAt"]'],
  [{ timeToLiveAttribute: '' }, 'must be the name of an attribute, such as "ttl", got ""'],
  [{ rangeKey: shop.sortKey }, 'the unknown setting "rangeKey"'],
])('defineTable refuses %o', (settings, message) => {
  const { kind: _, access: __, ...valid } = shop;

  expect(() => defineTable({ ...valid, ...settings } as never)).toThrow(message);
});
