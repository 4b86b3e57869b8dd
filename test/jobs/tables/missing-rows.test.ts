import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  type Attempt,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  deltaProjection,
  isFailure,
  type Schema,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createLocalTables } from '../../../lib/local/local-tables.ts';

const Order = z.object({ id: z.string(), product: z.string(), status: z.string() });
const orders = defineTable({ name: 'orders', item: Order, partitionKey: 'id' });
const key = { id: 'a' };
const order = { ...key, product: 'ticket', status: 'open' };
const pay = { update: orders, key, set: { status: 'paid' } } as const;
const paidOrder = { ...order, status: 'paid' };

const createPayments = (table = orders) =>
  defineQueue({
    name: 'payments',
    schema: z.null(),
    uses: [table],
    handle: async (_, { done }) => done({ writes: [{ ...pay, update: table }] }),
  });

describe('a message that updates a missing row', () => {
  it.each<[string, Schema<unknown, unknown>]>([
    ['Zod', Order],
    ['Valibot', v.object({ id: v.string(), product: v.string(), status: v.string() })],
    ['a union', z.union([Order, z.object({ id: z.string(), email: z.string() })])],
    [
      'a schema that throws',
      z.preprocess((row: typeof order) => ({ ...row, product: row.product.trim() }), Order),
    ],
  ])('waits for a row that is saved 20 seconds later, with %s', async (_, item) => {
    const table = defineTable({ name: 'orders', item: item as typeof Order, partitionKey: 'id' });
    const payments = createPayments(table);
    await using local = await startLocal({ queues: [payments] });

    await local.queue(payments).send(null, { group: 'a' });
    await local.clock.advance(seconds(20));
    await local.tables.commit([{ put: table, item: order, when: 'absent' }]);
    await local.runUntilIdle();

    expect(local.row('orders', key)).toEqual(paidOrder);
    expect(local.queue(payments).deadLetters()).toEqual([]);
  });

  it('becomes a dead letter if the row never comes, and says what to do', async () => {
    const payments = createPayments();
    await using local = await startLocal({ queues: [payments] });

    await local.queue(payments).send(null, { group: 'a' });
    await local.runUntilIdle();

    expect(local.row('orders', key)).toBeUndefined();
    expect(local.queue(payments).deadLetters()).toMatchObject([{ code: 'row-missing' }]);
    expect(local.telemetry('message-failed')[0]?.failure).toMatchObject({
      message: expect.stringMatching(
        /table "orders".*product: .*only late.*Otherwise create the row, and then retry$/,
      ),
      facts: { index: 0, table: 'orders' },
    });
  });
});

type Run = (job: Attempt<null, unknown, typeof orders>) => Promise<unknown>;

async function startJob(run: Run) {
  const job = defineJob({ name: 'pay', input: z.null(), uses: [orders], run: run as never });
  const local = await startLocal({ jobs: [job] });
  await local.jobs.submit(job, { key: 'a', input: null });
  return { ...local, readJob: () => local.jobs.get(job, 'a') };
}

describe.each<[string, Run]>([
  ['job.commit', (job) => job.commit('pay', [pay])],
  ['a job.commit that is not awaited', async (job) => void job.commit('pay', [pay])],
  ['job.complete', async (job) => job.complete({ writes: [pay] })],
])('%s with an update of a missing row', (_, run) => {
  it('waits for a row that is saved 20 seconds later', async () => {
    await using local = await startJob(run);

    await local.clock.advance(seconds(20));
    await local.tables.commit([{ put: orders, item: order, when: 'absent' }]);
    await local.runUntilIdle();

    expect(await local.readJob()).toMatchObject({ status: 'succeeded' });
    expect(local.row('orders', key)).toEqual(paidOrder);
  });

  it('fails the job if the row never comes', async () => {
    await using local = await startJob(run);

    await local.runUntilIdle();

    expect(await local.readJob()).toMatchObject({ failure: { code: 'row-missing' } });
    expect(local.row('orders', key)).toBeUndefined();
  });
});

describe('code that catches the errors of job.commit', () => {
  const catchError =
    (when?: 'exists'): Run =>
    async (job) => {
      const commit = job.commit('pay', [{ ...pay, ...(when && { when }) }]);
      const code = await commit.catch((error) => isFailure(error) && error.code);
      return { code, generation: job.generation };
    };

  it('gets row-missing only in the last attempt', async () => {
    await using local = await startJob(catchError());

    await local.runUntilIdle();

    expect(await local.readJob()).toMatchObject({ output: { code: 'row-missing', generation: 6 } });
  });

  it('gets condition-failed at once if its own condition fails too', async () => {
    await using local = await startJob(catchError('exists'));

    await local.runUntilIdle();

    expect(await local.readJob()).toMatchObject({
      output: { code: 'condition-failed', generation: 1 },
    });
  });
});

describe('an update with a condition that a missing row meets', () => {
  const payOnce = { ...pay, when: { status: { ne: 'paid' } } } as const;

  it('tells a missing row from one that fails the condition', async () => {
    await using local = await startLocal({ queues: [createPayments()] });
    const tryToPay = () => local.tables.commit([payOnce]).catch(({ code }) => code);

    expect(await tryToPay()).toBe('row-missing');
    await local.tables.commit([{ put: orders, item: order }]);
    expect(await tryToPay()).toBeUndefined();
    expect(await tryToPay()).toBe('condition-failed');
  });

  it('is retried if the row appears between the refusal and the read that explains it', async () => {
    await using local = await startLocal({ queues: [createPayments()] });
    const commit = async () => ({ kind: 'refused', index: 0, row: order }) as const;
    const store = { ...local.backend.store, commit };

    await expect(
      createLocalTables({ ...local.backend, store }).commit([payOnce]),
    ).rejects.toMatchObject({ code: 'row-missing', action: 'retry' });
  });
});

describe('the sum of a projection', () => {
  const sale = defineJob({ name: 'sale', input: z.number(), run: async (job) => job.input });

  async function startSales(item: Schema<unknown, unknown>, cents: number) {
    const table = defineTable({ name: 'orders', item: item as typeof Order, partitionKey: 'id' });
    const sum = deltaProjection({
      name: 'sum',
      events: sale,
      table,
      change: () => ({ kind: 'add', key, add: { cents } }),
    });
    const totals = defineConsumer({ name: 'totals', events: sale, projections: [sum] });
    const local = await startLocal({ jobs: [sale], consumers: [totals] });
    await local.jobs.submit(sale, { key: 'a', input: cents });
    return { ...local, table, deadLetters: () => local.queue(totals).deadLetters() };
  }

  it('waits for a row that it could not create, and counts once', async () => {
    await using local = await startSales(Order.extend({ cents: z.int().optional() }), 5);

    await local.clock.advance(seconds(20));
    await local.tables.commit([{ put: local.table, item: order, when: 'absent' }]);
    await local.runUntilIdle();

    expect(local.telemetry('message-failed')[0]?.failure.code).toBe('row-missing');
    expect(local.row('orders', key)).toEqual({ ...order, cents: 5 });
    expect(local.deadLetters()).toEqual([]);
  });

  const Total = z.object({ id: z.string(), cents: z.int(), refunds: z.int().default(0) });

  it('starts by itself if the other attributes have defaults', async () => {
    await using local = await startSales(Total, 5);

    await local.runUntilIdle();

    expect(local.row('orders', key)).toEqual({ ...key, cents: 5 });
  });

  it('adds no fraction to an integer', async () => {
    await using local = await startSales(Total, 19.99 * 100);

    await local.runUntilIdle();

    expect(local.row('orders', key)).toBeUndefined();
    expect(local.deadLetters()).toMatchObject([{ code: 'item-invalid' }]);
  });
});
