// What every adapter must do. Those for a server run on PostgreSQL, and the others on PGlite.
import { defineJob, defineQueue } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { createPostgres } from 'lanekeeper/postgres';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { guidePool, pgliteClients, serverClients, type TestClient } from './support/clients.ts';
import { createDatabase } from './support/database.ts';
import { drainTexts } from './support/relay.ts';
import { Note, shopSchema, usePglite } from './support/shop.ts';

const { db } = usePglite();
const setups = [
  ...Object.entries(serverClients).map(([name, open]) => ({
    name,
    open: async () => open((await createDatabase(shopSchema)).url, guidePool),
  })),
  ...Object.entries(pgliteClients).map(([name, open]) => ({ name, open: async () => open(db) })),
];

const hostileText = `nul \u0000, lone \ud800, \uffff 訂單 🙂 '); drop table effects; -- \\ " $1 $$ ? :name {a,b}`;

function createApp({ adapter, run }: TestClient) {
  const postgres = createPostgres({ connect: () => adapter, targets: { notes: Note } }, onAws());
  return {
    adapter,
    run,
    postgres,
    send: (tx: unknown, text: string, group = 'ada') =>
      postgres.send(tx, 'notes', { group, body: { text } }),
    async countEffects(): Promise<number> {
      await run(
        adapter.client,
        `create or replace function lanekeeper.count_effects(text) returns text
        language sql return (select count(*) from effects)::text`,
      );
      return Number(await adapter.call(adapter.client, 'count_effects', '{}'));
    },
  };
}

const writeEffect = "insert into effects (text) values ('done')";

describe.each(setups)('$name', ({ open }) => {
  it("sends only if the transaction commits, whether it is lanekeeper's or the client's own", async () => {
    const { adapter, postgres, send } = createApp(await open());
    const error = new Error('out of stock');

    for (const [name, opener] of Object.entries({ ours: postgres, own: adapter })) {
      const result = await opener.transaction((tx) => send(tx, name).then(() => [name]));
      const failing = opener.transaction((tx) =>
        send(tx, 'rolled back').then(() => Promise.reject(error)),
      );

      expect(result).toEqual([name]);
      await expect(failing).rejects.toBe(error);
    }

    expect(await drainTexts(postgres)).toEqual(['ours', 'own']);
  });

  it("keeps any text as a body, a group, an id, a key, and a step's name and value", async () => {
    const { postgres, run, send, countEffects } = createApp(await open());
    const texts = [hostileText + 'x'.repeat(200_000), hostileText + 'x'.repeat(200_000)];
    const key = hostileText.replace('\ud800', '');
    const seen: unknown[] = [];
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      uses: [postgres],
      handle: postgres.handleOnce(
        'notes',
        async ({ body }, { tx }) => {
          await run(tx, writeEffect);
          seen.push(body.text);
          for (const version of [2, 1]) seen.push(await postgres.advanceVersion(tx, key, version));
        },
        { id: () => key },
      ),
    });
    const echo = defineJob({
      name: 'echo',
      input: z.string(),
      uses: [postgres],
      run: (job) => postgres.step(job, "it's $1", async () => job.input),
    });
    await using local = await startLocal({ postgres, queues: [notes], jobs: [echo] });

    await postgres.transaction(async (tx) => {
      for (const text of texts) await send(tx, text, key);
      await postgres.submit(tx, echo, { key, input: hostileText });
    });

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    // The second message has the id of the first, so it is a duplicate.
    expect(seen).toEqual([texts[0], true, false]);
    expect(await countEffects()).toBe(1);
    expect(await local.jobs.get(echo, key)).toMatchObject({ output: hostileText });
  });

  it('refuses a tx that is no open transaction, and saves nothing', async () => {
    const client = await open();
    const { adapter, postgres, send } = createApp(client);
    const finished = [
      await postgres.transaction(async (tx) => [tx]),
      await adapter.transaction(async (tx) => [tx]),
    ].flat();

    const lookalikes = (await client.listLookalikes?.()) ?? [];

    for (const call of [
      (tx: unknown) => send(tx, 'a'),
      (tx: unknown) => postgres.advanceVersion(tx, 'order', 1),
    ]) {
      for (const tx of [adapter.client, undefined, null, 'tx', {}, ...lookalikes])
        await expect(call(tx)).rejects.toMatchObject({ code: 'transaction-missing' });
      // Most clients refuse a finished transaction themselves, in their own words.
      for (const tx of finished)
        await expect(call(tx)).rejects.toThrow(
          /needs an open transaction|has ended|closed|already (committed|released)/,
        );
    }

    expect(await drainTexts(postgres)).toEqual([]);
    expect(await postgres.transaction((tx) => postgres.advanceVersion(tx, 'order', 1))).toBe(true);
  });

  it('retries a message whose commit is rolled back, after a caught error or by a deferred constraint', async () => {
    const { adapter, postgres, run, send, countEffects } = createApp(await open());
    await run(adapter.client, 'alter table effects add unique (text) initially deferred');
    const calls: string[] = [];
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      uses: [postgres],
      handle: postgres.handleOnce('notes', async ({ body }, { tx }) => {
        const isFirstCall = !calls.includes(body.text);
        calls.push(body.text);
        const insert = `insert into effects (text) values ('${body.text}')`;
        await run(tx, insert);
        if (isFirstCall)
          await run(tx, body.text === 'caught' ? 'select 1 / 0' : insert).then(undefined, () => {});
      }),
    });
    await using local = await startLocal({ postgres, queues: [notes] });

    await postgres.transaction((tx) => Promise.all([send(tx, 'caught'), send(tx, 'deferred')]));

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(calls).toEqual(['caught', 'caught', 'deferred', 'deferred']);
    expect(await countEffects()).toBe(2);
  });

  it('tells a producer that has caught an SQL error that nothing was saved', async () => {
    const { postgres, run, send } = createApp(await open());

    const saving = postgres.transaction(async (tx) => {
      await send(tx, 'a');
      await run(tx, 'select 1 / 0').then(undefined, () => {});
    });

    await expect(saving).rejects.toMatchObject({ code: 'sql-error-ignored' });
    expect(await drainTexts(postgres)).toEqual([]);
  });

  it('keeps the body out of the error of a failed send, which is logged', async () => {
    const { postgres, run, send } = createApp(await open());
    const sending = postgres.transaction(async (tx) => {
      await run(tx, 'set transaction read only');
      await send(tx, 'secret');
    });

    await expect(sending).rejects.toThrow('read-only');
    await expect(sending).rejects.not.toThrow('secret');
  });

  it('says how to apply a schema that is missing', async () => {
    const { adapter, postgres, run, send } = createApp(await open());
    await run(adapter.client, 'drop schema lanekeeper cascade');
    const failure = { code: 'postgres-schema-missing', action: 'wait' };

    await expect(postgres.transaction((tx) => send(tx, 'a'))).rejects.toMatchObject(failure);
    await expect(drainTexts(postgres)).rejects.toMatchObject(failure);
  });
});
