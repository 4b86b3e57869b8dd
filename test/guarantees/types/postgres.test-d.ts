import { PrismaClient } from '@prisma/client';
import {
  defineConfig,
  defineConsumer,
  defineJob,
  defineQueue,
  fifoHandler,
  seconds,
} from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPrisma } from 'lanekeeper/postgres';
import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';

const Placed = z.object({ orderId: z.string(), cents: z.number() });
const prisma = new PrismaClient();
const postgres = createPostgres(
  { connect: async () => fromPrisma(prisma), targets: { orders: Placed } },
  onAws(),
);

const invoice = defineJob({
  name: 'invoice',
  input: z.object({ orderId: z.string() }),
  notifications: { paid: z.null() },
  uses: [postgres],
  async run(job) {
    const number = await postgres.step(job, 'book', async (tx) => {
      return (await tx.invoice.create({ data: job.input })).number;
    });
    expectTypeOf(number).toEqualTypeOf<number>();
    // @ts-expect-error A date doesn't survive JSON.
    await postgres.step(job, 'date', async () => new Date(0));
  },
});

it('checks the target, the body and the input of what a transaction sends', () =>
  postgres.transaction(async (tx) => {
    await postgres.send(tx, 'orders', { group: 'ada', body: { orderId: 'a', cents: 1 } });
    await postgres.submit(tx, invoice, { key: 'a', input: { orderId: 'a' } });
    // @ts-expect-error There is no such target.
    await postgres.send(tx, 'order', { group: 'ada', body: { orderId: 'a', cents: 1 } });
    // @ts-expect-error The cents are missing.
    await postgres.send(tx, 'orders', { group: 'ada', body: { orderId: 'a' } });
    // @ts-expect-error The input has another type.
    await postgres.submit(tx, invoice, { key: 'a', input: { orderId: 1 } });
    await postgres.notify(tx, invoice, 'a', { name: 'paid', id: 'p', data: null });
    // @ts-expect-error The job has no such notification.
    await postgres.notify(tx, invoice, 'a', { name: 'payed', id: 'p', data: null });
  }));

it('infers the message and the context through handleOnce', () => {
  const orders = defineQueue({
    name: 'orders',
    schema: Placed,
    uses: [postgres, invoice],
    handle: postgres.handleOnce('billing', async ({ body }, context) => {
      expectTypeOf(body).toEqualTypeOf<{ orderId: string; cents: number }>();
      expectTypeOf(context).not.toHaveProperty('done');
      expectTypeOf(context.jobs).not.toHaveProperty('submit');
      expectTypeOf(context.jobs).not.toHaveProperty('submitMany');
      await context.tx.booking.create({ data: body });
      if (await context.jobs.get(invoice, body.orderId))
        return context.retryLater({ after: seconds(1) });
    }),
  });
  const books = defineConsumer({
    name: 'books',
    events: invoice,
    uses: [postgres],
    handle: postgres.handleOnce('books', async (event) => {
      expectTypeOf(event.id).toBeString();
    }),
  });
  defineConsumer({
    name: 'forgetful',
    events: invoice,
    uses: [invoice],
    // @ts-expect-error postgres is not in uses.
    handle: postgres.handleOnce('forgetful', async () => {}),
  });
  fifoHandler({
    schema: Placed,
    handle: postgres.handleOnce('plain', async ({ body }) => {
      expectTypeOf(body.cents).toBeNumber();
    }),
  });
  defineConfig({ postgres, jobs: [invoice], queues: [orders], consumers: [books] });
});
