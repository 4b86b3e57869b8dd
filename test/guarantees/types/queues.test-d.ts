import middy from '@middy/core';
import { expectTypeOf, it } from 'vitest';
import * as z from 'zod';
import { createHandler, onAws } from '../../../lib/aws/index.ts';
import {
  type Definition,
  declareJob,
  defineConfig,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  fifoHandler,
  minutes,
  type QueueContext,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { startWorker } from '../../../lib/worker/index.ts';

const sellers = defineTable({
  name: 'sellers',
  item: z.object({ sellerId: z.string(), balance: z.number() }),
  partitionKey: 'sellerId',
});
const input = z.object({ sellerId: z.string() });
const payout = defineJob({ name: 'payout', input, run: async () => ({ id: 'transfer' }) });
const statement = defineJob({ name: 'statement', input, run: async () => ({ paid: 1 }) });
const schema = z.object({ sellerId: z.string(), cents: z.string().transform(Number) });

const webhooks = defineQueue({
  name: 'webhooks',
  schema,
  inbox: { id: ({ body }) => body.sellerId },
  uses: [sellers, payout],
  async handle({ body }, { jobs, tables, done, retryLater }) {
    const { sellerId, cents } = body;
    expectTypeOf(cents).toEqualTypeOf<number>();
    const seller = await tables.get(sellers, { sellerId });
    if (seller === undefined) return retryLater({ after: minutes(1) });
    if (cents > 0)
      return done({
        writes: [
          { update: sellers, key: { sellerId }, add: { balance: cents }, when: 'exists' },
          { submit: payout, key: sellerId, input: { sellerId } },
        ],
      });
    await jobs.submit(payout, { key: sellerId, input: { sellerId } });
  },
});

const audit = defineConsumer({
  name: 'audit',
  events: [payout, statement],
  async handle(event) {
    if (event.type === 'statement.succeeded')
      expectTypeOf(event.data).toEqualTypeOf<{ paid: number }>();
  },
});

it('a test sends the input of the schema', async () => {
  const local = await startLocal(defineConfig({ jobs: [payout], queues: [webhooks] }));

  await local.queue(webhooks).send({ sellerId: 'ann', cents: '5' }, { group: 'ann' });
  // @ts-expect-error the output of the schema
  await local.queue(webhooks).send({ sellerId: 'ann', cents: 5 }, { group: 'ann' });
});

it('a handler reaches only what it uses', () => {
  defineQueue({
    name: 'read-only',
    schema,
    uses: [sellers.readOnly, statement],
    async handle({ body: { sellerId } }, { jobs, done }) {
      // @ts-expect-error the job is not in `uses`
      await jobs.submit(payout, { key: sellerId, input: { sellerId } });
      // @ts-expect-error a write to a table that may only be read
      return done({ writes: [{ delete: sellers, key: { sellerId } }] });
    },
  });
  defineConsumer({
    name: 'without-uses',
    events: payout,
    async handle({ job }, { jobs, tables }) {
      // @ts-expect-error the table is not in `uses`
      await tables.get(sellers, { sellerId: job.key });
      // @ts-expect-error selecting the events of a job gives no access to it
      await jobs.get(payout, job.key);
    },
  });
  // @ts-expect-error `uses` needs defineQueue
  fifoHandler({ schema, uses: [sellers], async handle() {} });
});

it('a helper says what it needs, and takes every context that uses at least that', () => {
  const read = ({ tables }: QueueContext<typeof sellers.readOnly>) =>
    tables.scan(sellers).toArray();

  defineQueue({
    name: 'helper',
    schema,
    uses: [payout],
    // @ts-expect-error the helper needs a table that the queue doesn't use
    handle: async (_, context) => void (await read(context)),
  });
});

it('middy wraps a plain handler, a hand-written entry, or all functions', () => {
  middy(
    fifoHandler({
      schema,
      async handle({ body }) {
        expectTypeOf(body.sellerId).toEqualTypeOf<string>();
      },
    }),
  );
  middy(createHandler(payout));
  const wrap = (definition: Definition) =>
    middy(createHandler(definition, onAws({ observe() {} })));
  void startWorker({ queues: { a: webhooks, b: [payout, statement], c: audit }, wrap });
  defineConfig({ jobs: [payout, statement], consumers: [audit], wrap: 'src/wrap.ts' });
});

it('a config and createHandler take only definitions', () => {
  const declared = declareJob({ name: 'declared', input });

  // @ts-expect-error the declaration instead of the definition
  defineConfig({ jobs: [declared] });
  // @ts-expect-error a declaration has no code to run
  createHandler(declared);
  // @ts-expect-error a consumer among the queues
  defineConfig({ queues: [audit] });
  // @ts-expect-error tables follow from `uses`
  defineConfig({ tables: [sellers] });
});
