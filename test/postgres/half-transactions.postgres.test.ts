// A transfer saves a debit and a credit, or neither. With `query_timeout`, some ORMs would save only the debit:
// 1. The credit waits for a lock, and times out in the client.
// 2. The rollback waits behind it, times out too, and is never sent.
// 3. The ORM reuses the connection, whose next commit saves the debit and marks the message as processed.
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob, defineQueue } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { createPostgres, type PostgresAdapter, postgresSchema } from 'lanekeeper/postgres';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { guidePool, serverClients, shortQueryTimeout, type TestClient } from './support/clients.ts';
import { createDatabase, putBehindPgBouncer, waitForBlockedSessions } from './support/database.ts';

const refusal = /^postgres-unreachable: .*was not rolled back\. Remove query_timeout.*savepoint/s;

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
      const { adapter, run } = await open(url, { max: 1, query_timeout: shortQueryTimeout });
      const unlock = await bank.lockCredits();
      const unlocking: PostgresAdapter<unknown> = {
        ...adapter,
        transaction: (work) => adapter.transaction(work).finally(unlock),
      };

      const failures = await runAll(way, unlocking, ['a'], async (tx, id) => {
        if (name.includes('Postgres.js')) await run(tx, 'set local lock_timeout = 100');
        await transfer(run, tx, id);
      });

      expect(await bank.read()).toEqual({ debits: ['a'], credits: ['a'] });
      const reusesConnection = ['Prisma', 'Drizzle over pg', 'TypeORM'].includes(name);
      expect(failures.filter((text) => refusal.test(text))).toHaveLength(reusesConnection ? 1 : 0);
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
