// A branch of `Promise.all` goes on with an object that it got from `tx`, after another branch has failed.
// If these tests fail after an upgrade of an ORM, check the internal fields that lib/postgres/late-statements.ts uses.
import { AsyncLocalStorage } from 'node:async_hooks';
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable, text } from 'drizzle-orm/pg-core';
import { fifoHandler } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import {
  createPostgres,
  fromDrizzle,
  fromPostgresJs,
  fromTypeOrm,
  type PostgresAdapter,
} from 'lanekeeper/postgres';
import connectPostgresJs from 'postgres';
import { DataSource, type EntityManager, EntitySchema } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { contextWithoutDeadline, failedIds, sqsRecord } from '../support/sqs-events.ts';
import { openPool } from './support/database.ts';
import { createShopDatabase } from './support/shop.ts';

/** Saves the text that `pause` returns. In the first attempt, the other branch fails during that pause. */
type Branch<Tx> = (tx: Tx, pause: () => Promise<string>) => Promise<unknown>;

const outOfStock = new Error('out of stock');

/** Delivers a message to `handleOnce`, and again after its first attempt has failed. */
async function failAndRetry<Tx>(adapter: PostgresAdapter<Tx>, branch: Branch<Tx>): Promise<void> {
  const postgres = createPostgres({ connect: () => adapter }, onAws());
  async function deliver(work: (tx: Tx) => Promise<unknown>) {
    const handler = fifoHandler({
      parse: String,
      observe: () => {},
      handle: postgres.handleOnce('shop', async (_, { tx }) => void (await work(tx))),
    });
    return failedIds(await handler({ Records: [sqsRecord('A1')] }, contextWithoutDeadline));
  }
  let lateBranch: Promise<unknown> | undefined;
  let hasPaused = false;
  const runBesideFailure = (tx: Tx) =>
    new Promise((_, fail) => {
      lateBranch = branch(tx, async () => {
        hasPaused = true;
        fail(outOfStock);
        // The rollback waits behind this statement, so the branch's next one comes right after it.
        await adapter.call(tx, 'pause', '');
        return 'once';
      }).catch(fail);
    });

  expect(await deliver(runBesideFailure)).toEqual(['A1']);
  await lateBranch;
  expect(hasPaused).toBe(true);
  expect(await deliver((tx) => branch(tx, async () => 'once'))).toEqual([]);
}

const openDatabase = () =>
  createShopDatabase(
    'create function lanekeeper.pause(text) returns text language sql return pg_sleep(0.05)::text',
  );

describe('with Drizzle', () => {
  const effects = pgTable('effects', { text: text('text') });
  const adapt = (url: string) => fromDrizzle(drizzle(openPool(url, { max: 1 })), sql);
  const branches: Record<string, Branch<ReturnType<typeof adapt>['client']>> = {
    builder: async (tx, pause) => tx.insert(effects).values({ text: await pause() }),
    async 'prepared statement'(tx, pause) {
      const insert = tx.insert(effects).values({ text: sql.placeholder('text') });
      await insert.prepare('insert').execute({ text: await pause() });
    },
    savepoint: (tx, pause) =>
      tx.transaction(async (inner) => inner.insert(effects).values({ text: await pause() })),
  };

  it.each(Object.entries(branches))('a late %s saves its row once', async (_, branch) => {
    const { url, readEffects } = await openDatabase();

    await failAndRetry(adapt(url), branch);

    expect(await readEffects()).toEqual(['once']);
  });
});

describe('with TypeORM', () => {
  const Effect = new EntitySchema<{ number: number; text: string }>({
    name: 'effects',
    columns: { number: { type: Number, primary: true, generated: true }, text: { type: String } },
  });

  async function openSource() {
    const { url, readEffects } = await openDatabase();
    const source = new DataSource({ type: 'postgres', url, entities: [Effect], extra: { max: 1 } });
    await source.initialize();
    onTestFinished(() => source.destroy());
    return { source, adapter: fromTypeOrm(source), readEffects };
  }

  const branches: Record<string, Branch<EntityManager>> = {
    async builder(tx, pause) {
      const insert = tx.createQueryBuilder().insert().into(Effect);
      await insert.values({ text: await pause() }).execute();
    },
    repository: async (tx, pause) => tx.getRepository(Effect).insert({ text: await pause() }),
    savepoint: (tx, pause) =>
      tx.transaction(async (inner) => inner.insert(Effect, { text: await pause() })),
  };

  it.each(Object.entries(branches))('a late %s saves its row once', async (_, branch) => {
    const { adapter, readEffects } = await openSource();

    await failAndRetry(adapter, branch);

    expect(await readEffects()).toEqual(['once']);
  });

  it("a late branch saves its row once if a shared limiter runs it in another transaction's context", async () => {
    const { adapter, readEffects } = await openSource();
    const limit = await adapter.transaction(async () => AsyncLocalStorage.snapshot());

    await failAndRetry(adapter, (tx, pause) =>
      limit(async () => tx.getRepository(Effect).insert({ text: await pause() })),
    );

    expect(await readEffects()).toEqual(['once']);
  });

  it('a loop of save saves each row once', async () => {
    const { source, adapter, readEffects } = await openSource();

    await failAndRetry(adapter, async (tx, pause) => {
      // The other branch fails in the middle of a `save`.
      source.subscribers[0] = {
        beforeInsert: ({ entity }) => (entity.text === 'b' ? pause() : undefined),
      };
      for (const text of 'abc') await tx.save(Effect, { text });
    });

    expect(await readEffects()).toEqual(['a', 'b', 'c']);
  });

  it('the whole transaction rolls back while a savepoint is on its way', async () => {
    const { source, adapter, readEffects } = await openSource();
    source.subscribers.push({
      beforeTransactionRollback: ({ manager }) => manager.query('select 1'),
    });

    const failing = adapter.transaction(async (tx) => {
      await tx.insert(Effect, { text: 'undone' });
      await Promise.all([
        tx.query('select 1').then(() => Promise.reject(outOfStock)),
        tx.transaction((inner) => inner.insert(Effect, { text: 'undone too' })),
      ]);
    });
    await expect(failing).rejects.toBe(outOfStock);
    await adapter.transaction((tx) => tx.insert(Effect, { text: 'next' }));

    expect(await readEffects()).toEqual(['next']);
  });

  it('a subscriber can write before the commit, after it, and after a rollback', async () => {
    const { source, adapter, readEffects } = await openSource();
    source.subscribers.push({
      beforeTransactionCommit: ({ manager }) => manager.insert(Effect, { text: 'committing' }),
      afterTransactionCommit: ({ manager }) => manager.insert(Effect, { text: 'committed' }),
      afterTransactionRollback: ({ manager }) => manager.insert(Effect, { text: 'rolled back' }),
    });

    await adapter.transaction(async () => {});
    await expect(adapter.transaction(() => Promise.reject(outOfStock))).rejects.toBe(outOfStock);

    expect(await readEffects()).toEqual(['committing', 'committed', 'rolled back']);
  });

  it("a test can go on using its own runner, and roll back the adapter's work", async () => {
    const { source, readEffects } = await openSource();
    const runner = source.createQueryRunner();
    const save = (text: string) =>
      fromTypeOrm(runner.manager).transaction((tx) => tx.insert(Effect, { text }));

    await save('kept');
    await runner.startTransaction();
    await save('undone');
    await runner.rollbackTransaction();

    expect(await readEffects()).toEqual(['kept']);
  });
});

it('Postgres.js 4 refuses a late statement by itself', async () => {
  const { url, readEffects } = await openDatabase();
  const client = connectPostgresJs(url, { max: 1 });
  onTestFinished(() => client.end());

  await failAndRetry(
    fromPostgresJs(client),
    async (tx, pause) => tx`insert into effects (text) values (${await pause()})`,
  );

  expect(await readEffects()).toEqual(['once']);
});

describe('a client of another version', () => {
  const run = async () => 'rows';
  const ended = expect.objectContaining({ code: 'transaction-ended' });

  it.each([
    ['Drizzle', 'session', {}],
    ['Drizzle', 'session.client', { session: {} }],
    ['TypeORM', 'queryRunner', {}],
    ['TypeORM', 'databaseConnection', { queryRunner: Object.freeze({ transactionDepth: 1 }) }],
    ['TypeORM', 'transactionDepth', { queryRunner: Object.freeze({ databaseConnection: {} }) }],
  ])('%s without %s works, and its tx still refuses a late statement', async (orm, _, fields) => {
    const original = { ...fields, query: run, execute: run };
    const db = { transaction: <T>(work: (tx: typeof original) => Promise<T>) => work(original) };
    const adapter = orm === 'Drizzle' ? fromDrizzle(db, sql) : fromTypeOrm<typeof original>(db);

    const { tx, rows } = await adapter.transaction(async (tx) => ({ tx, rows: await tx.query() }));

    expect(rows).toBe('rows');
    expect(Object.keys(tx)).toEqual(Object.keys(original));
    expect(() => tx.query()).toThrow(ended);
  });
});
