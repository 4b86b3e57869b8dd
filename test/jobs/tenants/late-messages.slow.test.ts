import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  days,
  defineJob,
  defineQueue,
  defineTable,
  minutes,
  type Queue,
  seconds,
  tenantAction,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { act, dumpTables, getStatus, getTenantStatus, ofShop, request } from './helpers.ts';

const sync = defineJob({ name: 'sync', ...ofShop, async run() {} });
const item = v.object({ id: v.string(), count: v.number() });
const totals = defineTable({ name: 'totals', item, partitionKey: 'id' });

const Hook = v.object({ shop: v.string(), key: v.string() });
type Hook = v.InferOutput<typeof Hook>;

const tenant = ({ body }: { readonly body: Hook }): string => body.shop;
const basics = { name: 'hooks', schema: Hook, uses: [sync, totals], tenant } as const;
const toRequest = ({ shop, key }: Hook) => request(shop, key);

/** Starts an app whose tenant `acme` is closed. Each message is written as `shop/key`, and all share one group. */
async function startApp(hooks: Queue<Hook>) {
  const local = await startLocal({ jobs: [sync], queues: [hooks] });
  onTestFinished(() => local[Symbol.asyncDispose]());
  await act(local, 'close');
  await local.clock.advance(minutes(5));
  const queue = local.queue(hooks);
  async function receive(...messages: readonly string[]) {
    const bodies = messages.map((text) => text.split('/') as [string, string]);
    const settings = hooks.fifo ? { group: 'all' } : {};
    await Promise.all(bodies.map(([shop, key]) => queue.send({ shop, key }, settings)));
    await local.clock.advance(minutes(5));
  }
  return {
    local,
    receive,
    listDropped: () => local.telemetry('message-dropped').map((event) => event.tenant),
    listDeadLetters: () => queue.deadLetters().map(({ code }) => code),
    listJobs: async () => (await local.jobs.list(sync).toArray()).map(({ key }) => key).sort(),
  };
}

describe('a queue with the setting "tenant"', () => {
  it.each(['dead-letter', 'block'] as const)(
    "drops a closed tenant's message with poison: %s, and its group continues",
    async (poison) => {
      const app = await startApp(
        defineQueue({
          ...basics,
          poison,
          handle: async ({ body }, { jobs }) => void (await jobs.submit(sync, toRequest(body))),
        }),
      );

      await app.receive('acme/1', 'other/2');

      expect(app.listDropped()).toEqual(['acme']);
      expect(app.listDeadLetters()).toEqual([]);
      expect(await app.listJobs()).toEqual(['2']);
      expect(await app.local.runUntilIdle()).toEqual({ kind: 'idle' });
    },
  );

  it.each([true, false])('keeps the other messages of a batch, with fifo: %s', async (fifo) => {
    const app = await startApp(
      defineQueue({
        ...basics,
        fifo,
        async handleBatch(messages, { jobs }) {
          const requests = messages.map(({ body }) => toRequest(body));
          await jobs.submitMany(sync, requests);
        },
      }),
    );

    await app.receive('other/1', 'acme/2', 'other/3');

    expect(app.local.telemetry('batch-split')).not.toEqual([]);
    expect(app.listDropped()).toEqual(['acme']);
    expect(app.listDeadLetters()).toEqual([]);
    expect(await app.listJobs()).toEqual(['1', '3']);
  });

  it("saves none of a dropped message's writes, nor the later results that build on them", async () => {
    const sizes: number[] = [];
    const app = await startApp(
      defineQueue({
        ...basics,
        async handleBatch(messages, { tables, done }) {
          sizes.push(messages.length);
          const { count = 0 } = (await tables.get(totals, { id: 'all' })) ?? {};
          return messages.map(({ body }, index) =>
            done({
              writes: [
                { put: totals, item: { id: 'all', count: count + index + 1 } },
                { submit: sync, ...toRequest(body) },
              ],
            }),
          );
        },
      }),
    );

    await app.receive('other/1', 'acme/2', 'other/3');

    expect(sizes).toEqual([3, 1]);
    expect(await app.local.tables.get(totals, { id: 'all' })).toMatchObject({ count: 2 });
  });

  it.each([
    ['another tenant', 'other'],
    ['no tenant', undefined],
  ])('keeps a refused message that belongs to %s', async (_, owner) => {
    const app = await startApp(
      defineQueue({
        ...basics,
        tenant: () => owner,
        handle: async ({ body }, { jobs }) => void (await jobs.submit(sync, toRequest(body))),
      }),
    );

    await app.receive('acme/1');

    expect(app.listDeadLetters()).toEqual(['tenant-closed']);
  });

  it("keeps a message whose refused list also has an open tenant's job", async () => {
    const app = await startApp(
      defineQueue({
        ...basics,
        async handle({ body }, { jobs }) {
          await jobs.submitMany(sync, [toRequest(body), request('other', 'shared')]);
        },
      }),
    );

    await app.receive('acme/1');

    expect(app.listDeadLetters()).toEqual(['tenant-closed']);
  });

  it('waits for the calls that are under way before it drops a message', async () => {
    const app = await startApp(
      defineQueue({
        ...basics,
        async handle({ body }, { jobs }) {
          const requests = [toRequest(body), request('other', 'slow')];
          await Promise.all(requests.map((each) => jobs.submit(sync, each)));
        },
      }),
    );
    app.local.faults.slow('submit', seconds(3));

    await app.receive('acme/1');

    expect(app.listDropped()).toEqual(['acme']);
    expect(await app.listJobs()).toEqual(['slow']);
  });

  it.each([
    ['throws', () => JSON.parse('{')],
    ['returns a number', () => 7 as never],
  ])("fails an open tenant's message too if the function %s", async (_, broken) => {
    const app = await startApp(defineQueue({ ...basics, tenant: broken, async handle() {} }));

    await app.receive('other/1');

    expect(app.listDeadLetters()).toEqual(['tenant-invalid']);
  });

  it('still handles the message that reopens a closed tenant', async () => {
    const app = await startApp(
      defineQueue({
        ...basics,
        uses: [sync, tenantAction],
        async handle({ body: { shop, key } }, { jobs }) {
          await jobs.submit(tenantAction, { key, input: { tenant: shop, action: 'reopen' } });
        },
      }),
    );

    await app.receive('acme/install');

    expect(await getTenantStatus(app.local)).toBe('open');
  });

  it("keeps a dropped message's id out of the inbox, so that it can be sent again after a return", async () => {
    const app = await startApp(
      defineQueue({
        ...basics,
        inbox: { id: ({ body }) => body.key },
        handle: async ({ body }, { done }) =>
          done({ writes: [{ submit: sync, ...toRequest(body) }] }),
      }),
    );

    await app.receive('acme/order-17');
    expect(await dumpTables(app.local)).not.toContain('order-17');
    await act(app.local, 'reopen');
    await app.local.clock.advance(minutes(5));
    await app.receive('acme/order-17');

    expect(await app.listJobs()).toEqual(['order-17']);
  });

  it.each([
    ['is no function', { tenant: 'shop' as never }, 'must be a function'],
    ['can have no effect', { uses: [totals] }, 'no job in "uses" has a "tenant"'],
  ])('is refused if the setting %s', (_, settings, message) => {
    expect(() => defineQueue({ ...basics, ...settings, async handle() {} })).toThrow(message);
  });
});

it("a job for a shop's events deletes the shop's own rows before a later return", async () => {
  const shopEvent = defineJob({
    name: 'shop-event',
    input: v.object({ shop: v.string(), action: v.picklist(['erase', 'reopen']) }),
    group: ({ shop }) => shop,
    uses: [tenantAction, totals],
    async run(job) {
      const { shop, action } = job.input;
      await job.call('action', tenantAction, { input: { tenant: shop, action } });
      if (action === 'erase') await job.commit('rows', [{ delete: totals, key: { id: shop } }]);
    },
  });
  await using local = await startLocal({ jobs: [sync, shopEvent] });
  await local.tables.commit([{ put: totals, item: { id: 'acme', count: 1 } }]);

  for (const action of ['erase', 'reopen'] as const)
    await local.jobs.submit(shopEvent, { key: action, input: { shop: 'acme', action } });
  await local.clock.advance(days(2));

  expect(await getStatus(local, shopEvent, 'reopen')).toBe('succeeded');
  expect(await getTenantStatus(local)).toBe('open');
  expect(await local.tables.get(totals, { id: 'acme' })).toBeUndefined();
});
