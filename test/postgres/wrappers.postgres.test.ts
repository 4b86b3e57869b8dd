// Users wrap and patch their clients. The guards against late statements must keep what that adds.
import { AsyncLocalStorage } from 'node:async_hooks';
import { sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { pgTable, text } from 'drizzle-orm/pg-core';
import { CompiledQuery, Kysely, PostgresDialect } from 'kysely';
import { onAws } from 'lanekeeper/aws';
import {
  createPostgres,
  fromDrizzle,
  fromKysely,
  fromPg,
  fromPglite,
  fromPostgresJs,
  fromPrisma,
  fromTypeOrm,
} from 'lanekeeper/postgres';
import type { PoolClient } from 'pg';
import connectPostgresJs from 'postgres';
import { DataSource, type EntityManager, type QueryRunner } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openPool } from './support/database.ts';
import { openPrisma } from './support/prisma.ts';
import { createShopDatabase, usePglite } from './support/shop.ts';

type Work<Tx, T = unknown> = (tx: Tx) => Promise<T>;
type Wrap = <Tx extends object>(tx: Tx) => Tx;

const outOfStock = new Error('out of stock');
const insert = (text: string) => `insert into effects (text) values ('${text}')`;

async function openSource(url: string, poolSize = 1): Promise<DataSource> {
  const source = await new DataSource({ type: 'postgres', url, poolSize }).initialize();
  onTestFinished(() => source.destroy());
  return source;
}

/** Returns a client whose `method` opens a transaction, and passes `wrap(tx)` to its work. */
function wrapTransactions<Client, Tx extends object>(
  client: Client,
  method: keyof Client,
  wrap: (tx: Tx) => Tx,
) {
  const open = (work: Work<Tx>, ...options: unknown[]) =>
    Object(client)[method]((tx: Tx) => work(wrap(tx)), ...options);
  return { [method]: open } as Client;
}

/** Returns a proxy that adds the first argument of each call to `seen`, as an audit log would. */
function audit<Target extends object>(target: Target, seen: unknown[]): Target {
  return new Proxy(target, {
    get(_, name) {
      const field = Reflect.get(target, name);
      if (typeof field !== 'function') return field;
      return (...args: unknown[]) => {
        seen.push(Object(args[0]).sql ?? args[0]);
        return Reflect.apply(field, target, args);
      };
    },
  });
}

describe("the user's proxy around tx", () => {
  const { db: pglite } = usePglite();
  const statement = insert('audited');
  const clients: Record<string, (url: string, wrap: Wrap) => Promise<unknown>> = {
    pg(url, wrap) {
      const pool = { connect: () => openPool(url).connect().then(wrap) };
      return fromPg<PoolClient>(pool).transaction((tx) => tx.query(statement));
    },
    'Postgres.js'(url, wrap) {
      const client = connectPostgresJs(url);
      onTestFinished(() => client.end());
      const adapter = fromPostgresJs(wrapTransactions(client, 'begin', wrap));
      return adapter.transaction((tx) => tx.unsafe(statement));
    },
    Prisma(url, wrap) {
      const prisma = openPrisma(url);
      onTestFinished(() => prisma.$disconnect());
      const options = { timeout: 120_000, maxWait: 120_000 };
      const adapter = fromPrisma(wrapTransactions(prisma, '$transaction', wrap), options);
      return adapter.transaction((tx) => tx.$executeRawUnsafe(statement));
    },
    Drizzle(url, wrap) {
      const db = wrapTransactions(drizzle(openPool(url)), 'transaction', wrap);
      return fromDrizzle(db, sql).transaction((tx) => tx.execute(statement));
    },
    Kysely(url, wrap) {
      const db = new Kysely({ dialect: new PostgresDialect({ pool: openPool(url) }) });
      const transaction = () => wrapTransactions(db.transaction(), 'execute', wrap);
      const adapter = fromKysely({ transaction });
      return adapter.transaction((tx) => tx.executeQuery(CompiledQuery.raw(statement)));
    },
    async TypeORM(url, wrap) {
      const source = wrapTransactions(await openSource(url), 'transaction', wrap);
      return fromTypeOrm(source).transaction((tx) => tx.query(statement));
    },
    PGlite(_, wrap) {
      const db = wrapTransactions(pglite, 'transaction', wrap);
      return fromPglite(db).transaction((tx) => tx.query(statement));
    },
  };

  it.each(Object.entries(clients))('sees the statements with %s', async (_, runStatement) => {
    const { url } = await createShopDatabase();
    const seen: unknown[] = [];

    await runStatement(url, (tx) => audit(tx, seen));

    expect(seen).toContain(statement);
  });
});

describe('with Drizzle', () => {
  const effects = pgTable('effects', { text: text('text') });
  const connect = (url: string) => drizzle(openPool(url, { max: 1 }));
  type Tx = Parameters<Parameters<ReturnType<typeof connect>['transaction']>[0]>[0];

  async function adapt(wrap = (tx: Tx) => tx) {
    const { url, readEffects } = await createShopDatabase();
    const adapter = fromDrizzle(wrapTransactions(connect(url), 'transaction', wrap), sql);
    return { adapter, readEffects };
  }

  const markDeleted = (tx: Tx) => () => tx.update(effects).set({ text: 'deleted' });
  const addSoftDeletes = (tx: Tx) =>
    new Proxy(tx, {
      get: (_, name, receiver) =>
        name === 'delete' ? markDeleted(receiver) : Reflect.get(tx, name, receiver),
    });

  const passWritesOn = (tx: Tx) =>
    new Proxy(tx, { set: (_, name, value) => Reflect.set(tx, name, value) });

  it("a proxy's soft delete keeps the row", async () => {
    const { adapter, readEffects } = await adapt(addSoftDeletes);
    await adapter.transaction((tx) => tx.execute(insert('kept')));

    await adapter.transaction((tx) => tx.delete(effects));

    expect(await readEffects()).toEqual(['deleted']);
  });

  it('a late builder is still refused if the proxy passes its receiver on', async () => {
    const { adapter, readEffects } = await adapt(addSoftDeletes);

    const { builder } = await adapter.transaction(async (tx) => ({ builder: tx.insert(effects) }));

    const late = builder.values({ text: 'late' }).execute();
    await expect(late).rejects.toMatchObject({ cause: { code: 'transaction-ended' } });
    expect(await readEffects()).toEqual([]);
  });

  it('a proxy around the session sees the statements', async () => {
    const seen: unknown[] = [];
    const { adapter } = await adapt((tx) =>
      Object.assign(tx, { session: audit(Object(tx).session, seen) }),
    );

    await adapter.transaction((tx) => tx.execute(insert('audited')));

    expect(seen).toContain(insert('audited'));
  });

  it('a wrapper can read a field that the handler has set on tx', async () => {
    let original: Tx | undefined;
    const { adapter } = await adapt((tx) => (original = tx));

    await adapter.transaction(async (tx) => void Object.assign(tx, { actor: 'ada' }));

    expect(Object(original).actor).toBe('ada');
  });

  describe.each<[string, (target: object, name: string, value: unknown) => unknown]>([
    ['assigns', Reflect.set],
    ['defines', (target, name, value) => Object.defineProperty(target, name, { value })],
  ])('a handler that %s a method', (_, patch) => {
    it.each([
      ['execute', (tx: Tx) => Object(tx)],
      ['prepareQuery', (tx: Tx) => Object(tx).session],
    ])('is rolled back without its patch of %s', async (name, findOwner) => {
      const { adapter, readEffects } = await adapt(passWritesOn);
      const seen: unknown[] = [];

      const failing = adapter.transaction(async (tx) => {
        const owner = findOwner(tx);
        patch(owner, name, audit(owner, seen)[name]);
        await tx.execute(insert('undone'));
        throw outOfStock;
      });
      await expect(failing).rejects.toBe(outOfStock);
      await adapter.transaction((tx) => tx.execute(insert('next')));

      expect(seen).toEqual([insert('undone')]);
      expect(await readEffects()).toEqual(['next']);
    });
  });

  it.each<[string, (tx: Tx) => unknown]>([
    [
      'has removed',
      (tx) => Reflect.deleteProperty(Object.assign(tx, { delete: markDeleted(tx) }), 'delete'),
    ],
    [
      'has put on an object that inherits from tx',
      (tx) => Object.assign(Object.create(tx), { delete: markDeleted(tx) }),
    ],
  ])('tx ignores a patch that the handler %s', async (_, patch) => {
    const { adapter, readEffects } = await adapt();

    await adapter.transaction(async (tx) => {
      await tx.execute(insert('gone'));
      patch(tx);
      await tx.delete(effects);
    });

    expect(await readEffects()).toEqual([]);
  });
});

describe("a patch of TypeORM's runner.connect", () => {
  const tenant = new AsyncLocalStorage<string>();
  const writeAs = (name: string) => (tx: EntityManager) =>
    tenant.run(name, () =>
      tx.query("insert into effects (text) select current_setting('app.tenant')"),
    );

  function patchConnect(runner: QueryRunner, extend: Work<PoolClient>): void {
    const connect = runner.connect.bind(runner);
    runner.connect = () => connect().then(extend);
  }

  async function setTenant(connection: PoolClient): Promise<PoolClient> {
    await connection.query(`set app.tenant = '${tenant.getStore() ?? 'nobody'}'`);
    return connection;
  }

  async function openRunner() {
    const { url, readEffects } = await createShopDatabase();
    const runner = (await openSource(url)).createQueryRunner();
    return { runner, adapter: fromTypeOrm(runner.manager), readEffects };
  }

  it("sets the handler's tenant", async () => {
    const { runner, adapter, readEffects } = await openRunner();
    patchConnect(runner, setTenant);

    for (const name of ['ada', 'bob']) await adapter.transaction(writeAs(name));

    expect(await readEffects()).toEqual(['ada', 'bob']);
  });

  it("can be added after the runner's first transaction", async () => {
    const { runner, adapter, readEffects } = await openRunner();
    await adapter.transaction(async () => {});
    patchConnect(runner, setTenant);

    await adapter.transaction(writeAs('ada'));

    expect(await readEffects()).toEqual(['ada']);
  });

  it('is wrapped only once, however many transactions the runner serves', async () => {
    const { runner, adapter } = await openRunner();
    patchConnect(runner, setTenant);
    const readConnect = () => adapter.transaction(async () => runner.connect);

    expect(await readConnect()).toBe(await readConnect());
  });

  it('can wrap the connection', async () => {
    const { runner, adapter } = await openRunner();
    const seen: unknown[] = [];
    patchConnect(runner, async (connection) => audit(connection, seen));

    await adapter.transaction((tx) => tx.query(insert('audited')));

    expect(seen).toContain(insert('audited'));
  });
});

describe('a postgres.transaction that joins an open transaction of TypeORM', () => {
  /** `join` opens a transaction only if its caller has none, as typeorm-transactional does. */
  async function openJoining(poolSize?: number) {
    const { url, readEffects } = await createShopDatabase();
    const source = await openSource(url, poolSize);
    const current = new AsyncLocalStorage<EntityManager>();
    function join<T>(work: Work<EntityManager, T>): Promise<T> {
      const open = current.getStore();
      return open ? work(open) : source.transaction((tx) => current.run(tx, work, tx));
    }
    const client = { transaction: join, query: source.query.bind(source) };
    const postgres = createPostgres({ connect: () => fromTypeOrm<EntityManager>(client) }, onAws());
    const save = (text: string) => postgres.transaction((tx) => tx.query(insert(text)));
    return { postgres, current, join, save, readEffects };
  }

  it('commits with it', async () => {
    const { postgres, save, readEffects } = await openJoining();

    await postgres.transaction(async (tx) => {
      await save('inner');
      await tx.query(insert('outer'));
    });

    expect(await readEffects()).toEqual(['inner', 'outer']);
  });

  it('rolls back with it, and leaves nothing for the next commit', async () => {
    const { postgres, save, readEffects } = await openJoining();

    const failing = postgres.transaction(async () => {
      await save('undone');
      throw outOfStock;
    });
    await expect(failing).rejects.toBe(outOfStock);
    await save('next');

    expect(await readEffects()).toEqual(['next']);
  });

  it('rolls back with it if the inner work fails', async () => {
    const { postgres, save, readEffects } = await openJoining();

    const failing = postgres.transaction(async (tx) => {
      await tx.query(insert('undone'));
      await postgres.transaction(() => Promise.reject(outOfStock));
    });
    await expect(failing).rejects.toBe(outOfStock);
    await save('next');

    expect(await readEffects()).toEqual(['next']);
  });

  it("leaves the user's own transaction usable from another transaction's work", async () => {
    const { postgres, current, join, save, readEffects } = await openJoining(2);

    await join(async (own) => {
      await save('joined');
      await current.exit(() => postgres.transaction(() => own.query(insert('own'))));
    });

    expect(await readEffects()).toEqual(['joined', 'own']);
  });
});
