import type { PGlite, Transaction as PgliteTransaction } from '@electric-sql/pglite';
import type { Prisma, PrismaClient } from '@prisma/client';
import { sql } from 'drizzle-orm';
import type { NodePgDatabase } from 'drizzle-orm/node-postgres';
import { integer, pgTable } from 'drizzle-orm/pg-core';
import type { PostgresJsDatabase } from 'drizzle-orm/postgres-js';
import type { Kysely, Transaction } from 'kysely';
import type { Client, Pool, PoolClient } from 'pg';
import type { Sql, TransactionSql } from 'postgres';
import type { DataSource, EntityManager } from 'typeorm';
import { expectTypeOf, it } from 'vitest';
import type { Attempt } from '../../../lib/index.ts';
import {
  fromDrizzle,
  fromKysely,
  fromPg,
  fromPglite,
  fromPostgresJs,
  fromPrisma,
  fromTypeOrm,
  type PostgresAdapter,
} from '../../../lib/postgres/adapters.ts';
import { createPostgres } from '../../../lib/postgres/index.ts';

declare function open<Client>(): Client;
declare function begin<Tx>(adapter: PostgresAdapter<Tx>): Tx;

it("gives tx the type of the client's own transactions", () => {
  type Tables = { orders: { cents: number } };

  expectTypeOf(begin(fromPg(open<Pool>()))).toEqualTypeOf<PoolClient>();
  expectTypeOf(begin(fromPostgresJs(open<Sql>()))).toEqualTypeOf<TransactionSql>();
  expectTypeOf(begin(fromPrisma(open<PrismaClient>()))).toExtend<Prisma.TransactionClient>();
  expectTypeOf(begin(fromKysely(open<Kysely<Tables>>()))).toEqualTypeOf<Transaction<Tables>>();
  expectTypeOf(begin(fromTypeOrm(open<DataSource>()))).toEqualTypeOf<EntityManager>();
  expectTypeOf(begin(fromPglite(open<PGlite>()))).toEqualTypeOf<PgliteTransaction>();
});

it("keeps Drizzle's schema", async () => {
  const schema = { orders: pgTable('orders', { cents: integer().notNull() }) };
  const overPg = begin(fromDrizzle(open<NodePgDatabase<typeof schema>>(), sql));
  const overPostgresJs = begin(fromDrizzle(open<PostgresJsDatabase<typeof schema>>(), sql));

  expectTypeOf(await overPg.query.orders.findMany()).toEqualTypeOf<{ cents: number }[]>();
  expectTypeOf(await overPostgresJs.query.orders.findMany()).toEqualTypeOf<{ cents: number }[]>();
});

it("refuses Drizzle's result of an update as the value of a step, but not its rows", async () => {
  const orders = pgTable('orders', { cents: integer().notNull() });
  const db = open<NodePgDatabase>();
  const postgres = createPostgres({ connect: () => fromDrizzle(db, sql) }, open());
  const job = open<Attempt<null, typeof postgres>>();

  // @ts-expect-error The result has methods.
  await postgres.step(job, 'a', (tx) => tx.update(orders).set({ cents: 1 }));
  // @ts-expect-error The result has methods.
  await job.step('b', () => db.update(orders).set({ cents: 1 }));
  await postgres.step(job, 'c', (tx) => tx.update(orders).set({ cents: 1 }).returning());
});

it("keeps Prisma's extensions, and checks the options of its transactions", async () => {
  const prisma = open<PrismaClient>().$extends({
    result: { order: { euros: { needs: { cents: true }, compute: ({ cents }) => cents / 100 } } },
  });
  const tx = begin(fromPrisma(prisma, { timeout: 20_000, isolationLevel: 'Serializable' }));

  expectTypeOf((await tx.order.findFirstOrThrow()).euros).toEqualTypeOf<number>();
  // @ts-expect-error Prisma has no such option.
  fromPrisma(prisma, { timeOut: 20_000 });
});

it('refuses a single connection of pg, which concurrent transactions would share', () => {
  // @ts-expect-error A `Client` is no `Pool`.
  fromPg(open<Client>());
});

it('refuses Postgres.js 3, whose transactions have no begin', () => {
  interface Version3 {
    begin<T>(work: (tx: Omit<TransactionSql, 'begin'>) => T | Promise<T>): Promise<T>;
    begin<T>(options: string, work: (tx: Omit<TransactionSql, 'begin'>) => T): Promise<T>;
  }

  // @ts-expect-error `begin` is missing.
  fromPostgresJs(open<Version3>());
});
