// A small shop for tests that run in `startLocal`. Its handlers and jobs write what they do into the table `effects`.
import { PGlite, type Transaction } from '@electric-sql/pglite';
import { defineQueue } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import {
  createPostgres,
  fromPg,
  fromPglite,
  type PostgresAdapter,
  type PostgresSettings,
  postgresSchema,
} from 'lanekeeper/postgres';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { z } from 'zod';
import { createDatabase } from './database.ts';

export const Note = z.object({ text: z.string() });

export const shopSchema = `${postgresSchema}
  create table if not exists effects (number serial primary key, text text not null);`;

export interface Queryable {
  query(text: string, values?: string[]): Promise<{ rows: unknown[] }>;
}

export function createShop<Tx extends Queryable>(
  adapter: PostgresAdapter<Tx>,
  settings: Pick<PostgresSettings<Tx, unknown>, 'interval' | 'runOn'> = {},
) {
  const targets = { notes: Note, audit: Note };
  const postgres = createPostgres({ connect: () => adapter, targets, ...settings }, onAws());
  return {
    postgres,
    /** Commits a message for each text. */
    send: (target: keyof typeof targets, group: string, ...texts: string[]) =>
      postgres.transaction(async (tx) => {
        for (const text of texts) await postgres.send(tx, target, { group, body: { text } });
      }),
    async readEffects(): Promise<string[]> {
      const { rows } = await adapter.client.query('select text from effects order by number');
      return rows.map((row) => Object(row).text);
    },
  };
}

export type Shop = ReturnType<typeof createShop<Transaction>>;

export const defineNotes = ({ postgres }: Shop) =>
  defineQueue({
    name: 'notes',
    schema: Note,
    uses: [postgres],
    handle: postgres.handleOnce('notes', async ({ body }, { tx }) => {
      await writeEffect(tx, body.text);
    }),
  });

export const textsOf = (messages: readonly { body: unknown }[]): string[] =>
  messages.map(({ body }) => Object(body).text);

/** Returns the number of the new row. */
export async function writeEffect(tx: Queryable, text: string): Promise<number> {
  const { rows } = await tx.query('insert into effects (text) values ($1) returning number', [
    text,
  ]);
  return Object(rows[0]).number;
}

/** Creates a database with the shop's tables on the shared server, for the current test, and runs `sql` in it. */
export async function createShopDatabase(sql = '') {
  const { url, pool } = await createDatabase(shopSchema + sql);
  return { url, readEffects: createShop(fromPg(pool)).readEffects };
}

/** Starts one PGlite for the tests of a file, because that takes seconds, and gives each test empty tables. */
export function usePglite() {
  const db = new PGlite();
  beforeAll(() => db.waitReady);
  beforeEach(async () => {
    await db.exec('drop schema if exists lanekeeper cascade; drop table if exists effects');
    await db.exec(shopSchema);
  });
  afterAll(() => db.close());
  return { db, adapter: fromPglite(db) };
}
