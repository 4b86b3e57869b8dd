// The shop on real PostgreSQL, with its queues in `lanekeeper dev` or in MiniStack.

import { randomUUID } from 'node:crypto';
import type { Pool } from 'pg';
import * as v from 'valibot';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createHandler, onAws } from '../../lib/aws/index.ts';
import { overrideBackend } from '../../lib/core/ports/backend.ts';
import { wakeUpGroup } from '../../lib/core/stored/message-ids.ts';
import { type Backend, defineQueue } from '../../lib/index.ts';
import { planQueue } from '../../lib/plan/topology.ts';
import {
  createPostgres,
  fromPrisma,
  postgresRelayHandler,
  postgresSchema,
} from '../../lib/postgres/index.ts';
import { createResources } from '../../lib/tools/dev/emulator/create-resources.ts';
import { startWorker } from '../../lib/worker/index.ts';
import { startMiniStack } from '../../scripts/emulators/ministack.ts';
import { waitUntil } from '../tools/dev/project.ts';
import { createDatabase } from './support/database.ts';
import { openPrisma, prismaTables } from './support/prisma.ts';
import { createShop } from './support/shop-project.ts';

let endpoint: string;

beforeAll(async () => {
  const emulator = await startMiniStack();
  endpoint = emulator.endpoint;
  const variables = {
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  return () => emulator.stop();
});
afterAll(() => void vi.unstubAllEnvs());

const createPrefix = () => `shop-${randomUUID().slice(0, 8)}`;

const count = async (pool: Pool, table: string): Promise<number> =>
  (await pool.query(`select count(*)::int from ${table}`)).rows[0].count;

it('takes effect once for each Prisma transaction, although the FIFO queue delivers every message twice', async () => {
  const { url, pool } = await createDatabase(postgresSchema + prismaTables);
  const prisma = openPrisma(url);
  onTestFinished(() => prisma.$disconnect());
  const { queues, ...names } = await createResources({
    endpoint,
    prefix: createPrefix(),
    tables: [],
    queues: [
      planQueue({ kind: 'postgres', name: 'postgres' }),
      { ...planQueue({ kind: 'queue', name: 'orders' }), targetNames: ['outbox-orders'] },
    ],
    topics: [],
  });
  const { 'postgres.fifo': wakeUps, 'orders.fifo': ordersQueue } = queues;
  const backend = onAws({
    ...names,
    targets: { ...names.targets, 'dead-letters': ordersQueue?.deadLetters ?? '' },
  });
  const schema = v.object({ orderId: v.string(), cents: v.number() });
  const postgres = createPostgres(
    { connect: () => fromPrisma(prisma), targets: { orders: schema } },
    backend,
  );
  const handle = postgres.handleOnce(
    'billing',
    async ({ body }: { body: v.InferOutput<typeof schema> }, { tx }) => {
      await tx.booking.create({ data: body });
    },
  );
  const acknowledged: string[] = [];
  const shutdown = new AbortController();
  const working = startWorker({
    signal: shutdown.signal,
    queues: {
      [wakeUps?.url ?? '']: postgresRelayHandler(postgres, sendTwice(backend)),
      [ordersQueue?.url ?? '']: defineQueue({ name: 'orders', schema, uses: [postgres], handle }),
    },
    wrap(definition) {
      const consume = createHandler(definition, backend);
      return async (event, context) => {
        const response = await consume(event, context);
        if (response.batchItemFailures.length === 0)
          acknowledged.push(...event.Records.map(({ body }) => JSON.parse(body).orderId));
        return response;
      };
    },
  });
  onTestFinished(() => {
    shutdown.abort();
    return working;
  });

  const declined = new Error('the card was declined');
  const placeOrder = (customerId: string, cents: number) =>
    postgres.transaction(async (tx) => {
      const { id } = await tx.order.create({
        data: { id: `${customerId}-${cents}`, customerId, cents },
      });
      await postgres.send(tx, 'orders', { group: customerId, body: { orderId: id, cents } });
      if (cents === 3) throw declined;
    });
  const customers = ['ada', 'bob', 'eve'];
  for (const cents of [1, 2, 3, 4, 5, 6])
    for (const customer of customers)
      await placeOrder(customer, cents).catch((error) => expect(error).toBe(declined));
  // This stands in for the schedule, because a producer gives up on its own wake-up after 500 ms.
  await backend.sender.send('postgres', [{ id: 'schedule', groupId: wakeUpGroup, body: '{}' }]);
  const committed = customers.flatMap((customer) =>
    [1, 2, 4, 5, 6].map((cents) => `${customer}-${cents}`),
  );
  await waitUntil(
    async () =>
      acknowledged.length >= 2 * committed.length && (await count(pool, 'lanekeeper.outbox')) === 0,
  );

  const bookings = await prisma.booking.findMany({ orderBy: { id: 'asc' } });
  const booked = bookings.map(({ orderId }) => orderId);
  expect(acknowledged.toSorted()).toEqual(committed.flatMap((id) => [id, id]));
  expect(customers.flatMap((customer) => booked.filter((id) => id.startsWith(customer)))).toEqual(
    committed,
  );
});

/** The second copy has another deduplication id, so SQS takes it as it takes a duplicate after 5 minutes. */
function sendTwice(backend: Backend): Backend {
  const { sender } = backend;
  const send: Backend['sender']['send'] = async (target, messages, scope) => {
    const results = await sender.send(target, messages, scope);
    if (target !== 'outbox-orders') return results;
    return sender.send(
      target,
      messages.map((message) => ({ ...message, id: randomUUID() })),
      scope,
    );
  };
  return { ...overrideBackend(backend, {}), sender: { ...sender, send } };
}

describe('lanekeeper dev', () => {
  async function runShop(options: readonly string[]) {
    const shop = await createShop();
    const dev = shop.start(['dev', '--workers', '1', '--no-watch', ...options]);
    onTestFinished(async () => void (await dev.interrupt()));
    const [, url] = await dev.waitForOutput(/console +(\S+)/);
    await shop.placeOrder();
    await dev.waitForOutput(/invoice +order-1 succeeded/);
    await waitUntil(async () => (await count(shop.pool, '"Booking"')) > 0);
    await waitUntil(async () => (await count(shop.pool, 'lanekeeper.outbox')) === 0);
    const read = async (path: string) =>
      Object(await (await fetch(`${url}api/${path}`)).json()).data;
    return { shop, dev, read };
  }

  it('relays from the database of the app, keeps the messages of an external target, and shows a blocked group in the console', async () => {
    const { shop, dev, read } = await runShop([]);

    // The key exists with another input, so the relay drops this row.
    await shop.placeOrder('order-2', 'order-1');
    await dev.waitForOutput(/was already used with a different input/);
    await shop.pool.query(
      `select lanekeeper.send('{"target":"jobs","group":"a","body":"damaged"}')`,
    );
    await shop.placeOrder('order-3', 'order-1');
    await waitUntil(async () => (await count(shop.pool, 'lanekeeper.blocks')) > 0);
    await waitUntil(async () => (await count(shop.pool, 'lanekeeper.outbox')) === 1);

    await dev.waitForOutput(
      /the message \S+ from the PostgreSQL outbox to jobs, so later messages have to wait until it is sent or dropped: row-malformed/,
    );
    expect(await count(shop.pool, '"Invoice"')).toBe(1);
    expect(await read('postgres')).toMatchObject({
      database: shop.name,
      items: [
        { target: 'jobs', rows: 1, block: { reason: expect.stringContaining('row-malformed') } },
      ],
    });
    expect(JSON.stringify((await read('overview')).alerts)).toContain(
      'Messages wait in the outbox',
    );
    const { stdout } = await shop.start(['status']).result;
    expect(stdout).toMatch(/outbox-warehouse .*\b3\b/);
    expect(await dev.interrupt()).toMatchObject({ code: 0 });
  });

  it('does so on an emulator, where the doctor also checks the database or says that it could not', async () => {
    const { shop } = await runShop(['--endpoint', endpoint, '--prefix', createPrefix()]);
    const variables = shop.readDevVariables();

    const reached = await shop.start(['doctor'], variables).result;
    const unreached = await shop.start(['doctor'], {
      ...variables,
      DATABASE_URL: 'postgres://127.0.0.1:1/shop',
    }).result;

    expect(reached.stdout).toContain(`slots of the database "${shop.name}"`);
    expect(reached.stdout).not.toContain('postgres-unread');
    expect(unreached.stdout).toContain('warning  postgres-unread: the database was not read');
  });
});
