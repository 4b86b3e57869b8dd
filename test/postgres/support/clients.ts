// Each client as an application would set it up, behind one interface, so that a test can run with all of them.
import type { PGlite } from '@electric-sql/pglite';
import { sql } from 'drizzle-orm';
import { drizzle as drizzleOverPg } from 'drizzle-orm/node-postgres';
import { drizzle as drizzleOverPglite } from 'drizzle-orm/pglite';
import { drizzle as drizzleOverPostgresJs } from 'drizzle-orm/postgres-js';
import {
  CamelCasePlugin,
  CompiledQuery,
  Kysely,
  ParseJSONResultsPlugin,
  PostgresDialect,
} from 'kysely';
import {
  fromDrizzle,
  fromKysely,
  fromPg,
  fromPglite,
  fromPostgresJs,
  fromPrisma,
  fromTypeOrm,
  type PostgresAdapter,
} from 'lanekeeper/postgres';
import { Pool } from 'pg';
import postgresJs from 'postgres';
import { DataSource } from 'typeorm';
import { onTestFinished } from 'vitest';
import { pool as samplePool } from '../../../functions/orders/db.ts';
import { openPool } from './database.ts';
import { openPrisma } from './prisma.ts';

export interface TestClient<Tx = unknown> {
  readonly adapter: PostgresAdapter<Tx>;
  /** Runs a statement of the application's own. */
  run(tx: Tx, text: string): PromiseLike<unknown>;
  /** Returns other objects that have the methods of a transaction, but commit each statement by itself. */
  listLookalikes?(): Promise<readonly unknown[]>;
}

interface PoolLimits {
  readonly max?: number;
  /** How long a transaction waits for a connection, in milliseconds. */
  readonly connectionTimeoutMillis?: number | undefined;
  /** How long `pg` waits for a statement, in milliseconds. Postgres.js has no such setting. */
  readonly query_timeout?: number | undefined;
}

export const shortQueryTimeout = 1_000;

/** The guide shows the sample's pool, and users copy it for every client. If it has a `query_timeout`, that is shortened. */
export const guidePool: PoolLimits = {
  ...samplePool.options,
  query_timeout: samplePool.options.query_timeout && shortQueryTimeout,
};

type OpenClient = (url: string, limits?: PoolLimits) => Promise<TestClient>;

/** The clients that connect to a server. Each is closed after the current test. */
export const serverClients: Readonly<Record<string, OpenClient>> = {
  async pg(url, limits) {
    const pool = openBarePool(url, limits);
    const listLookalikes = async () => [await pool.connect(), openPool(url)];
    return { ...toClient(fromPg(pool), (tx, text) => tx.query(text)), listLookalikes };
  },
  'Postgres.js': async (url, limits) =>
    toClient(fromPostgresJs(openPostgresJs(url, limits)), (tx, text) => tx.unsafe(text)),
  async Prisma(url, limits) {
    // Prisma limits the wait for a connection itself, with `maxWait`.
    const prisma = openPrisma(url, { ...limits, connectionTimeoutMillis: 0 });
    onTestFinished(() => prisma.$disconnect());
    const options = { timeout: 120_000, maxWait: limits?.connectionTimeoutMillis ?? 120_000 };
    const listLookalikes = async () => [prisma.$extends({})];
    return {
      ...toClient(fromPrisma(prisma, options), (tx, text) => tx.$executeRawUnsafe(text)),
      listLookalikes,
    };
  },
  'Drizzle over pg': async (url, limits) =>
    toClient(fromDrizzle(drizzleOverPg(openBarePool(url, limits)), sql), (tx, text) =>
      tx.execute(text),
    ),
  'Drizzle over Postgres.js': async (url, limits) =>
    toClient(fromDrizzle(drizzleOverPostgresJs(openPostgresJs(url, limits)), sql), (tx, text) =>
      tx.execute(text),
    ),
  async Kysely(url, limits) {
    const dialect = new PostgresDialect({ pool: openPool(url, limits) });
    const db = new Kysely({
      dialect,
      plugins: [new CamelCasePlugin(), new ParseJSONResultsPlugin()],
    });
    return toClient(fromKysely(db), (tx, text) => tx.executeQuery(CompiledQuery.raw(text)));
  },
  async TypeORM(url, limits) {
    const source = await new DataSource({ type: 'postgres', url, extra: limits }).initialize();
    onTestFinished(() => source.destroy());
    const listLookalikes = async () => [source.manager];
    return { ...toClient(fromTypeOrm(source), (tx, text) => tx.query(text)), listLookalikes };
  },
};

export const pgliteClients: Readonly<Record<string, (db: PGlite) => TestClient>> = {
  PGlite: (db) => toClient(fromPglite(db), (tx, text) => tx.query(text)),
  'Drizzle over PGlite': (db) =>
    toClient(fromDrizzle(drizzleOverPglite(db), sql), (tx, text) => tx.execute(text)),
};

function toClient<Tx>(adapter: PostgresAdapter<Tx>, run: TestClient<Tx>['run']): TestClient {
  return { adapter, run };
}

/** Unlike that of `openPool`, this pool has no listeners for errors. The adapter must add them. */
function openBarePool(connectionString: string, limits?: PoolLimits): Pool {
  const pool = new Pool({ connectionString, ...limits });
  onTestFinished(() => void pool.end());
  return pool;
}

function openPostgresJs(url: string, { max = 10, connectionTimeoutMillis = 0 }: PoolLimits = {}) {
  const client = postgresJs(url, {
    max,
    connect_timeout: connectionTimeoutMillis / 1_000,
    queue_timeout: connectionTimeoutMillis / 1_000,
    transform: postgresJs.pascal,
    onnotice: () => {},
  });
  onTestFinished(() => client.end({ timeout: 0 }));
  return client;
}
