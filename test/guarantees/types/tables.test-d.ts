import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import {
  type Cursor,
  createTables,
  defineTable,
  deltaProjection,
  type QueueContext,
  snapshotProjection,
} from '../../../lib/index.ts';
import type { KeyOf } from '../../../lib/jobs/tables/define-table.ts';
import { copyJob } from '../../support/copy-job.ts';

declare const done: QueueContext<typeof orders | typeof shop>['done'];

const orders = defineTable({
  name: 'orders',
  item: z.looseObject({ orderId: z.number() }),
  partitionKey: { name: 'orderId', type: 'number' },
});
const shop = defineTable({
  name: 'shop',
  item: z.looseObject({ PK: z.string(), SK: z.string() }),
  partitionKey: 'PK',
  sortKey: 'SK',
});

it('derives the type of a key from its table', () => {
  expectTypeOf<KeyOf<typeof orders>>().toEqualTypeOf<{ readonly orderId: number }>();
  expectTypeOf<KeyOf<typeof shop>>().toEqualTypeOf<{ readonly PK: string; readonly SK: string }>();
});

it('accepts writes to tables with different keys', () => {
  done({
    writes: [
      { delete: orders, key: { orderId: 7 } },
      { delete: shop, key: { PK: 'a', SK: 'b' } },
      // @ts-expect-error a key can't be a boolean
      { delete: orders, key: { orderId: true } },
    ],
  });
});

it('checks the keys of a snapshot projection', () => {
  const snapshot = { name: 'list', events: copyJob, table: orders };
  snapshotProjection({ ...snapshot, change: () => ({ kind: 'remove', key: { orderId: 7 } }) });
  // @ts-expect-error orderId is a number
  snapshotProjection({ ...snapshot, change: () => ({ kind: 'remove', key: { orderId: '7' } }) });
  snapshotProjection({
    ...snapshot,
    table: 'orders',
    // @ts-expect-error a name alone stands for the keys pk and sk
    change: () => ({ kind: 'remove', key: { orderId: 7 } }),
  });
});

it('checks the keys of a delta projection', () => {
  const delta = { name: 'sums', events: copyJob, table: shop, onGap: 'fill' } as const;
  deltaProjection({
    ...delta,
    change: () => ({ kind: 'add', key: { PK: 'a', SK: 'b' }, add: { n: 1 } }),
  });
  // @ts-expect-error the sort key is missing
  deltaProjection({ ...delta, change: () => ({ kind: 'add', key: { PK: 'a' }, add: { n: 1 } }) });
});

it('gives createTables the typed reads of every table, and no writes', () => {
  const item = z.object({ id: z.string(), cents: z.number().default(0) });
  const wallets = defineTable({ name: 'wallets', item, partitionKey: 'id' });
  type Wallet = { id: string; cents: number };
  const tables = createTables(onAws());

  expectTypeOf(tables.get(wallets, { id: 'a' })).toEqualTypeOf<Promise<Wallet | undefined>>();
  expectTypeOf(tables.query(wallets, { id: 'a' })).toEqualTypeOf<Cursor<Wallet>>();
  expectTypeOf(tables.scan(wallets.readOnly)).toEqualTypeOf<Cursor<Wallet>>();
  expectTypeOf<keyof typeof tables>().toEqualTypeOf<'get' | 'query' | 'scan'>();
  // @ts-expect-error orderId is a number
  void tables.get(orders, { orderId: '7' });
  // @ts-expect-error the sort key is missing
  void tables.get(shop, { PK: 'a' });
  // @ts-expect-error a name is no table
  tables.scan('wallets');
});
