// The relay deletes a row only after it has sent it. If the database fails in between, it sends the row again.
import { runInThisContext } from 'node:vm';
import { days, defineQueue, defineTable, minutes } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createShop, Note, usePglite } from './support/shop.ts';

const { adapter } = usePglite();
const key = { id: 'ada' };
const wallets = defineTable({
  name: 'wallets',
  item: z.object({ id: z.string(), cents: z.int() }),
  partitionKey: 'id',
});

const defineBilling = (settings: object = {}) =>
  defineQueue({
    name: 'notes',
    schema: Note,
    uses: [wallets],
    handle: async (_, { done }) =>
      done({ writes: [{ update: wallets, key, add: { cents: 100 } }] }),
    ...settings,
  });

const start = (settings?: object, { postgres } = createShop(adapter)) =>
  startLocal({ postgres, queues: [defineBilling(settings)] });

describe('a target of the outbox that may write to a table', () => {
  it.each([{}, { inbox: true }, { inbox: { retention: days(2) } }])(
    'is refused with %j',
    async (settings) => {
      await expect(start(settings)).rejects.toMatchObject({
        code: 'config-invalid',
        message: expect.stringMatching(
          /queue "notes" could write to table "wallets" twice.*an id that different messages share.*outbox-id.*readOnly/s,
        ),
      });
    },
  );

  it.each([{}, { fifo: false }, { runOn: 'container' }])(
    'books a repeated message once with the line from that error, and %j',
    async (settings) => {
      const line = await start().catch((error) => /inbox: .*/.exec(error.message)?.[0]);
      let outageEnd: number | undefined;
      const shop = createShop({
        ...adapter,
        async call(tx, name, request) {
          if (name === 'finish') outageEnd ??= local.clock.now() + minutes(6);
          if (outageEnd !== undefined && local.clock.now() < outageEnd)
            throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
          return adapter.call(tx, name, request);
        },
      });
      await using local = await start({ ...settings, ...runInThisContext(`({ ${line} })`) }, shop);

      await shop.send('notes', 'ada', 'paid');
      await local.runUntilIdle();

      expect(local.telemetry('message-duplicate')).toHaveLength(1);
      expect(await local.tables.get(wallets, key)).toEqual({ ...key, cents: 100 });
    },
  );
});

it.each([
  ['only reads its table', { uses: [wallets.readOnly] }],
  ['is no target of the outbox', { name: 'refunds' }],
])('a queue that %s needs no inbox.id', async (_, settings) => {
  await using local = await start(settings);

  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
});
