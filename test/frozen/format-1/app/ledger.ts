import type { PGlite } from '@electric-sql/pglite';
import { defineJob, defineQueue } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPglite } from 'lanekeeper/postgres';
import * as z from 'zod';

export const ledgerSchema =
  'create table ledger (line int generated always as identity, entry text not null);';

const insertEntry = 'insert into ledger (entry) values ($1) returning line';

const Entry = z.object({ entry: z.string() });

/** Defines the part of the shop that uses PostgreSQL. All of it appends entries to the table `ledger`. */
export function defineLedger(database: PGlite) {
  const postgres = createPostgres(
    { connect: () => fromPglite(database), targets: { entries: Entry } },
    onAws(),
  );

  const entries = defineQueue({
    name: 'entries',
    schema: Entry,
    uses: [postgres],
    handle: postgres.handleOnce('entries', async ({ body }, { tx }) => {
      await tx.query(insertEntry, [body.entry]);
    }),
  });

  const prices = defineQueue({
    name: 'prices',
    schema: z.object({ eventId: z.string(), product: z.string(), version: z.number() }),
    uses: [postgres],
    handle: postgres.handleOnce(
      'prices',
      async ({ body: { eventId, product, version } }, { tx }) => {
        const isNewest = await postgres.advanceVersion(tx, product, version);
        await tx.query(insertEntry, [`${isNewest ? 'new' : 'old'} price from ${eventId}`]);
      },
      { id: ({ body }) => body.eventId },
    ),
  });

  const booking = defineJob({
    name: 'booking',
    input: z.object({}),
    uses: [postgres],
    async run(job) {
      const book = (side: string) =>
        postgres.step(job, side, async (tx) => {
          const { rows } = await tx.query<{ line: number }>(insertEntry, [`${side} ${job.key}`]);
          return rows.map(({ line }) => line);
        });
      return { lines: [...(await book('debit')), ...(await book('crédit'))] };
    },
  });

  return { postgres, entries, prices, booking };
}
