import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import {
  type Attempt,
  defineJob,
  defineTable,
  deltaProjection,
  type Json,
  permanent,
  type QueueContext,
  type Schema,
  snapshotProjection,
  transient,
  unavailable,
} from '../../../lib/index.ts';
import type { Write } from '../../../lib/jobs/tables/writes.ts';
import type { LocalQueue } from '../../../lib/local/index.ts';
import { copyJob } from '../../support/copy-job.ts';

declare const done: QueueContext<typeof own>['done'];

interface Order {
  id: string;
  note?: string;
  lines: { sku: string; parts: Order[] }[];
  range: [number, Totals];
}

interface Totals {
  cents: number;
}

interface Dated {
  lines: { shippedAt: Date }[];
}

declare class Secret {
  private readonly value: string;
  id: string;
}

declare const order: Order;
declare const totals: Totals;
declare const dated: Dated;
declare const secret: Secret;
declare const job: Attempt<unknown, typeof own>;
declare const queue: LocalQueue;

const key = { pk: 'a', sk: 'a' };
declare const schemaOf: <T>() => Schema<{ pk: string; sk: string } & T, unknown>;
const keys = { name: 'own', partitionKey: 'pk', sortKey: 'sk' } as const;
type Stored = Order &
  Totals & { order?: Order; orders?: Order[]; big?: bigint; bytes?: Uint8Array; value?: Json };
const own = defineTable({ ...keys, item: schemaOf<Stored>() });
const row = { update: own, key };
const projection = { name: 'list', events: copyJob, table: 'own' };

const basics = { name: 'a', input: z.null() };

it('accepts an interface wherever it accepts a value', async () => {
  defineJob({ ...basics, run: async () => order });
  expectTypeOf(await job.step('a', () => order)).toEqualTypeOf<Order>();
  await job.progress(order);
  await queue.send(order);
  permanent('a', 'b', { facts: totals });
  transient('a', 'b', { facts: { order } });
  unavailable('a', 'b', { facts: order });
  snapshotProjection({ ...projection, change: () => ({ kind: 'put', key, fields: order }) });
  snapshotProjection({
    ...projection,
    change(event) {
      if (event.type === 'copy.failed') return { kind: 'skip' };
      if (event.type === 'copy.cancelled') return { kind: 'put', key, fields: totals };
      return { kind: 'put', key, fields: { order, big: 1n } };
    },
  });
  deltaProjection({
    ...projection,
    onGap: 'fill',
    change: () => ({ kind: 'add', key, add: totals }),
  });
});

it('accepts an interface in writes', async () => {
  const saved: Write<typeof own> = { ...row, set: { order }, append: { orders: [order] } };
  done({ writes: [saved, { put: own, item: { ...key, ...order, ...totals } }] });
  job.complete({
    writes: [
      { ...row, set: order, add: totals, append: { orders: [order] } },
      { ...row, set: { order, big: 1n, bytes: new Uint8Array() } },
      { check: own, key, when: 'exists' },
    ],
  });
});

it('accepts the values of generic helpers', async () => {
  async function save<T extends Json, Id extends string>(value: T, id: Id) {
    await (job.step('a', async () => value) satisfies Promise<T>);
    await job.step('a', ({ idempotencyKey }) => ({ id, idempotencyKey }));
    await job.progress(value);
    await queue.send({ id });
    permanent('a', 'b', { facts: { id } });
    done({ writes: [{ ...row, set: { value } }] });
    snapshotProjection({ ...projection, change: () => ({ kind: 'put', key, fields: { id } }) });
    return job.complete({ output: value, writes: [{ ...row, set: { id } }] });
  }
  const define = <T extends Json>(input: z.ZodType<T, T>) =>
    defineJob({ name: 'a', input, run: async ({ input }) => input });
  const step = <T>(run: Parameters<typeof job.step<T>>[1]) => job.step<T>('a', run);

  await save([1], 'a');
  define(z.string());
  expectTypeOf(await step(async () => order)).toEqualTypeOf<Order>();
  // @ts-expect-error a Date
  await step(async () => dated);
});

it('accepts undefined in the arrays of a step, and where a schema allows it', async () => {
  await job.step('a', () => Promise.all([1, 2].map(async () => {})));
  const found = await job.step('a', () => [order, undefined]);
  expectTypeOf(found).toEqualTypeOf<(Order | undefined)[]>();
  defineJob({ name: 'a', input: z.array(z.string().default('a')), run: async () => {} });
});

it('accepts optional items, branded arrays and the fields of an error', () => {
  const { name, message, stack, cause } = new Error();
  defineJob({ ...basics, run: async () => ({ name, message, stack, cause }) });
  defineJob({ ...basics, run: async () => [order] as readonly [Order, number?] });
  defineJob({ ...basics, run: async () => [order] as Order[] & z.$brand<'orders'> });
});

it('refuses a type that can’t be stored, even inside an interface', async () => {
  // @ts-expect-error a Date
  defineJob({ ...basics, run: async () => dated });
  // @ts-expect-error a Date
  await job.step('a', () => dated);
  // @ts-expect-error a Date
  await job.progress(dated);
  // @ts-expect-error a Date
  await queue.send(dated);
  // @ts-expect-error a Date
  permanent('a', 'b', { facts: dated });
  // @ts-expect-error a Date
  defineTable({ ...keys, item: schemaOf<Dated>() });
  // @ts-expect-error a Date
  job.complete({ writes: [{ ...row, append: { orders: [dated] } }] });
  // @ts-expect-error a Date
  snapshotProjection({ ...projection, change: () => ({ kind: 'put', key, fields: dated }) });
});

it('refuses what the check at run time refuses', async () => {
  // @ts-expect-error an error
  defineJob({ ...basics, run: async () => ({ error: new Error() }) });
  // @ts-expect-error an error
  defineTable({ ...keys, item: schemaOf<{ error: Error }>() });
  // @ts-expect-error a response
  defineJob({ ...basics, run: async () => new Response() });
  // @ts-expect-error a URL
  defineJob({ ...basics, run: async () => [new URL('https://example.com')] });
  // @ts-expect-error bytes
  defineJob({ ...basics, run: async () => new ArrayBuffer(1) });
  // @ts-expect-error a private field
  defineJob({ ...basics, run: async () => secret });
  // @ts-expect-error a promise
  defineJob({ ...basics, run: async () => ({ total: Promise.resolve(1) }) });
  // @ts-expect-error undefined in an array
  defineJob({ ...basics, run: async () => Promise.all([1, 2].map(async () => {})) });
  // @ts-expect-error undefined in a tuple
  defineJob({ ...basics, run: async () => [1, undefined] as const });
});

it('refuses a wrong write that is declared as one', () => {
  expectTypeOf<Write<typeof own>[]>([
    // @ts-expect-error a Date
    { ...row, set: { value: new Date() } },
    // @ts-expect-error a Map
    { ...row, set: { value: { ids: new Map() } } },
    // @ts-expect-error a text can't be added
    { ...row, add: { cents: '1' } },
  ]);
  // @ts-expect-error a misspelled field
  done({ writes: [{ ...row, sett: { a: 1 } }] });
});

it('gives the output of the schema to the functions of the input', () => {
  defineJob({
    name: 'a',
    input: z.string().transform((text) => ({ account: text })),
    group: ({ account }) => account,
    limit: { key: ({ account }) => account, concurrency: 1 },
    run: async () => {},
  });
});
