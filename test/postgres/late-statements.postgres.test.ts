import { defineJob, minutes, seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { createPostgres, fromPg } from 'lanekeeper/postgres';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { serverClients } from './support/clients.ts';
import { createDatabase } from './support/database.ts';
import { createShop, shopSchema, textsOf } from './support/shop.ts';

it.each(Object.entries(serverClients))(
  'with %s, a branch of Promise.all saves nothing after another has failed',
  async (_, open) => {
    const { url, pool } = await createDatabase(shopSchema);
    const { adapter, run } = await open(url);
    const postgres = createPostgres({ connect: () => adapter }, onAws());
    async function save(tx: unknown): Promise<void> {
      // The rollback waits behind this statement, so the next one comes after it.
      await run(tx, 'select pg_sleep(0.05)');
      await run(tx, "insert into effects (text) values ('late')");
    }
    let saving: Promise<void> | undefined;

    const failing = postgres.transaction((tx) => {
      saving = save(tx);
      return Promise.all([saving, Promise.reject(new Error('out of stock'))]);
    });

    await expect(failing).rejects.toThrow('out of stock');
    await Promise.allSettled([saving]);
    expect((await pool.query('select text from effects')).rows).toEqual([]);
  },
);

it.each(['runUntilIdle', 'advance'])(
  "%s delivers a message that the user's own transaction commits late, without a wake-up",
  async (method) => {
    const { pool } = await createDatabase(shopSchema);
    const adapter = fromPg(pool);
    const { postgres } = createShop(adapter);
    const slow = defineJob({
      name: 'slow',
      input: z.null(),
      run: (): Promise<void> =>
        adapter.transaction(async (tx) => {
          await postgres.send(tx, 'audit', { group: 'ada', body: { text: 'a' } });
          await local.clock.sleep(seconds(10));
        }),
    });
    await using local = await startLocal({ postgres, jobs: [slow] });

    await local.jobs.submit(slow, { key: 'a', input: null });
    await (method === 'advance' ? local.clock.advance(minutes(2)) : local.runUntilIdle());

    expect(textsOf(local.sentTo('audit'))).toEqual(['a']);
  },
);
