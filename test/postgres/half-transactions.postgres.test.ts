// A transfer saves a debit and a credit, or neither. With `query_timeout`, some ORMs would save only the debit,
// which is why we refuse that setting for them:
// 1. The credit waits for a lock, and times out in the client.
// 2. The rollback waits behind it, times out too, and is never sent.
// 3. The ORM reuses the connection, whose next commit saves the debit and marks the message as processed.
import { setTimeout as sleep } from 'node:timers/promises';
import { sql } from 'drizzle-orm';
import { defineJob, defineQueue } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import {
  createPostgres,
  fromDrizzle,
  fromPg,
  fromPostgresJs,
  fromPrisma,
  type PostgresAdapter,
  postgresSchema,
} from 'lanekeeper/postgres';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { guidePool, serverClients, shortQueryTimeout, type TestClient } from './support/clients.ts';
import {
  createDatabase,
  openPool,
  putBehindPgBouncer,
  waitForBlockedSessions,
} from './support/database.ts';
import { openPrisma } from './support/prisma.ts';

const refusal = /^postgres-unreachable: .*was not rolled back\. Remove query_timeout.*savepoint/s;
const reusingOrms = ['Prisma', 'Drizzle over pg', 'TypeORM'];
const refusalOf = (advice: string) => ({
  code: 'setting-invalid',
  message: expect.stringContaining(advice),
});

describe.each(Object.entries(serverClients))('with %s', (name, open) => {
  it("the guide's pool saves a whole transfer that has waited long for a lock", async () => {
    const bank = await createBank();
    const { adapter, run } = await open(bank.url, guidePool);
    const postgres = createPostgres({ connect: () => adapter }, onAws());
    const unlock = await bank.lockCredits();

    await Promise.all([
      postgres.transaction((tx) => transfer(run, tx, 'a')),
      waitForBlockedSessions(bank.pool, 1)
        .then(() => sleep(1.2 * shortQueryTimeout))
        .then(unlock),
    ]);

    expect(await bank.read()).toEqual({ debits: ['a'], credits: ['a'] });
  });

  it.each([
    ['handler', 'directly'],
    ['step', 'directly'],
    ['handler', 'behind PgBouncer'],
  ] as const)(
    'the second attempt of a %s saves a whole transfer after a timeout, %s',
    async (way, route) => {
      const bank = await createBank();
      const url = route === 'directly' ? bank.url : await putBehindPgBouncer(bank.url);
      const hasClientTimeout = name === 'pg' || name === 'Kysely';
      const query_timeout = hasClientTimeout ? shortQueryTimeout : undefined;
      const { adapter, run } = await open(url, { max: 1, query_timeout });
      const unlock = await bank.lockCredits();
      const unlocking: PostgresAdapter<unknown> = {
        ...adapter,
        transaction: (work) => adapter.transaction(work).finally(unlock),
      };

      const failures = await runAll(way, unlocking, ['a'], async (tx, id) => {
        if (!hasClientTimeout) await run(tx, 'set local lock_timeout = 100');
        await transfer(run, tx, id);
      });

      expect(await bank.read()).toEqual({ debits: ['a'], credits: ['a'] });
      expect(failures.filter((text) => refusal.test(text))).toEqual([]);
    },
  );

  describe.each(['handler', 'step'] as const)('a %s', (way) => {
    it('works with an adapter that writes first', async () => {
      const bank = await createBank();
      const { adapter, run } = await open(bank.url, guidePool);
      const auditing: PostgresAdapter<unknown> = {
        ...adapter,
        transaction: (work) =>
          adapter.transaction(async (tx) => {
            await run(tx, 'insert into audits default values');
            return work(tx);
          }),
      };

      const failures = await runAll(way, auditing, ['a', 'a', 'b'], (tx, id) =>
        transfer(run, tx, id),
      );

      expect(failures).toEqual([]);
      expect(await bank.read()).toEqual({ debits: ['a', 'b'], credits: ['a', 'b'] });
    });

    it("works in a test's outer transaction, also after an error, a duplicate, and beside another", async () => {
      const bank = await createBank();
      const { adapter, run } = await open(bank.url, guidePool);

      await adapter.transaction(async (outer) => {
        const nested = nestIn(outer, { adapter, run });
        let calls = 0;
        const failures = await runAll(way, nested, ['a', 'a'], async (tx, id) => {
          await transfer(run, tx, id);
          if (calls++ === 0) throw new Error('declined');
        });
        expect(failures).toEqual([expect.stringContaining('declined')]);
        expect(await runAll(way, nested, ['b', 'c'], (tx, id) => transfer(run, tx, id))).toEqual(
          [],
        );
      });

      expect(await bank.read()).toEqual({ debits: ['a', 'b', 'c'], credits: ['a', 'b', 'c'] });
    });
  });
});

describe.each(reusingOrms)('query_timeout with %s', (name) => {
  it.each([
    ['the pool', '', { query_timeout: 60_000 }],
    ['the URL', '?query_timeout=60000', {}],
  ])('is refused in %s, before anything is saved', async (_, urlQuery, limits) => {
    const bank = await createBank();
    const client = await serverClients[name]?.(bank.url + urlQuery, limits);
    assert(client);
    const postgres = createPostgres({ connect: () => client.adapter }, onAws());
    const work = vi.fn();

    await expect(postgres.transaction(work)).rejects.toMatchObject(refusalOf('statement_timeout'));

    expect(work).not.toHaveBeenCalled();
    // The relay needs no transaction, and must still send the rows that are in the outbox.
    await using local = await startLocal({ postgres });
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  });
});

it("refuses query_timeout in an extended Prisma client's own transaction", async () => {
  const prisma = openPrisma((await createBank()).url, { query_timeout: 60_000 }).$extends({});
  onTestFinished(() => prisma.$disconnect());
  const postgres = createPostgres({ connect: () => fromPrisma(prisma) }, onAws());

  const transaction = prisma.$transaction((tx) => postgres.advanceVersion(tx, 'a', 1), {
    maxWait: 120_000,
    timeout: 120_000,
  });

  await expect(transaction).rejects.toMatchObject(refusalOf('statement_timeout'));
});

describe('Postgres.js 3', () => {
  const unsafe = vi.fn();
  const version3 = Object.assign(() => {}, { unsafe, savepoint() {} });
  const drizzleTx = { session: { client: version3 }, execute: unsafe };
  const direct = fromPostgresJs({ begin: (work: unknown) => Object(work)(version3) });
  const underDrizzle = fromDrizzle<unknown, typeof drizzleTx>(
    { transaction: (work) => work(drizzleTx) },
    sql,
  );

  it.each<[string, PostgresAdapter<unknown>, unknown]>([
    ['by itself', direct, version3],
    ['under Drizzle', underDrizzle, drizzleTx],
  ])("is refused %s, in our transactions and in the user's", async (_, adapter, tx) => {
    const postgres = createPostgres({ connect: () => adapter }, onAws());
    const refused = refusalOf('version 4');

    await expect(postgres.transaction(unsafe)).rejects.toMatchObject(refused);
    await expect(postgres.advanceVersion(tx, 'a', 1)).rejects.toMatchObject(refused);

    expect(unsafe).not.toHaveBeenCalled();
  });
});

it('refuses a connection on which a custom adapter has left a failed transaction open', async () => {
  const bank = await createBank();
  const pool = openPool(bank.url, { max: 1 });
  const adapter = fromPg(pool);
  let count = 0;
  const losingRollback: PostgresAdapter<typeof adapter.client> = {
    ...adapter,
    async transaction(work) {
      if (count++ > 0) return adapter.transaction(work);
      // The first transaction fails, and its connection stays in the pool without a rollback.
      await pool.query('begin');
      return work(adapter.client);
    },
  };

  const failures = await runAll('handler', losingRollback, ['a'], async (tx, id) => {
    await Object(tx).query(`insert into debits values ('${id}')`);
    if (count === 1) throw new Error('the credit has timed out');
    await Object(tx).query(`insert into credits values ('${id}')`);
  });

  expect(failures.filter((text) => refusal.test(text))).toHaveLength(1);
  expect(await bank.read()).toEqual({ debits: ['a'], credits: ['a'] });
});

async function createBank() {
  const { url, pool } = await createDatabase(`${postgresSchema}
    create table debits (id text); create table credits (id text); create table audits ()`);
  return {
    url,
    pool,
    /** Acts like a migration. Returns the function that ends it. */
    async lockCredits() {
      const migration = await pool.connect();
      await migration.query('begin; lock table credits');
      return () => migration.query('rollback');
    },
    async read(): Promise<unknown> {
      const { rows } = await pool.query(`select
        array(select id from debits order by id) as debits, array(select id from credits order by id) as credits`);
      return rows[0];
    },
  };
}

async function transfer(run: TestClient['run'], tx: unknown, id: string): Promise<void> {
  await run(tx, `insert into debits values ('${id}')`);
  // An insert that has timed out in the client would still run once the lock is free.
  await run(tx, 'select id from credits');
  await run(tx, `insert into credits values ('${id}')`);
}

/** Gives a message or a job for each id two attempts, and returns all failures. Different ids run in parallel. */
async function runAll(
  way: 'handler' | 'step',
  adapter: PostgresAdapter<unknown>,
  ids: readonly string[],
  work: (tx: unknown, id: string) => Promise<void>,
): Promise<string[]> {
  const postgres = createPostgres({ connect: () => adapter }, onAws());
  const settings = { uses: [postgres], retry: { maxAttempts: 2 } };
  const queue = defineQueue({
    ...settings,
    name: 'transfers',
    schema: z.object({ id: z.string() }),
    handle: postgres.handleOnce('transfers', ({ body }, { tx }) => work(tx, body.id), {
      id: ({ body }) => body.id,
    }),
  });
  const job = defineJob({
    ...settings,
    name: 'transfer',
    input: z.null(),
    run: (attempt) => postgres.step(attempt, 'book', (tx) => work(tx, attempt.key)),
  });
  await using local = await startLocal({ postgres, queues: [queue], jobs: [job] });
  for (const id of ids)
    if (way === 'step') await local.jobs.submit(job, { key: id, input: null });
    else await local.queue(queue).send({ id }, { group: id });
  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  return local
    .telemetry(way === 'step' ? 'attempt-failed' : 'message-failed')
    .map(({ failure }) => `${failure.code}: ${failure.message}`);
}

/** Turns each transaction into a savepoint, as the libraries do that roll a whole test back. */
function nestIn(outer: unknown, { adapter, run }: TestClient): PostgresAdapter<unknown> {
  return {
    ...adapter,
    client: outer,
    async transaction(work) {
      await run(outer, 'savepoint nested');
      return work(outer).catch(async (error) => {
        await run(outer, 'rollback to nested');
        throw error;
      });
    },
  };
}
