import { createPostgres, fromPg, postgresSchema } from 'lanekeeper/postgres';
import type { Pool, PoolClient } from 'pg';
import { z } from 'zod';
import { createBackend } from '../../test/postgres/support/relay.ts';
import { startPgBoss } from '../peers/pg-boss.ts';

export interface Outbox {
  transaction(work: (tx: PoolClient) => Promise<void>): Promise<void>;
  send(tx: PoolClient, group: string): Promise<unknown>;
}

const body = { text: 'x'.repeat(300) };

export async function openOutboxes(pool: Pool, url: string) {
  const { transaction } = fromPg(pool);
  const boss = await startPgBoss(url);
  const lanekeeper = await openLanekeeper(pool);
  const outboxes = {
    'plain table': await openPlainTable(pool),
    'pg-boss': { transaction, send: (tx, group) => boss.send(tx, group, body) },
    lanekeeper,
  } satisfies Record<string, Outbox>;
  return { outboxes, stop: boss.stop };
}

/** The outbox as it is usually written. It keeps no order. */
async function openPlainTable(pool: Pool): Promise<Outbox> {
  await pool.query(
    'create table outbox (id bigserial primary key, group_id text, body text, created_at timestamptz default now())',
  );
  const { transaction } = fromPg(pool);
  return {
    transaction,
    send: (tx, group) =>
      tx.query('insert into outbox (group_id, body) values ($1, $2)', [
        group,
        JSON.stringify(body),
      ]),
  };
}

async function openLanekeeper(pool: Pool): Promise<Outbox> {
  await pool.query(postgresSchema);
  const targets = { orders: z.object({ text: z.string() }) };
  const postgres = createPostgres(
    { connect: () => fromPg(pool), targets },
    createBackend(() => {}),
  );
  return {
    transaction: postgres.transaction,
    send: (tx, group) => postgres.send(tx, 'orders', { group, body }),
  };
}
