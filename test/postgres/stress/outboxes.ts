// Our outbox, and the two usual ones, whose faults prove that the stress test can fail.
import { randomInt } from 'node:crypto';
import type { Context } from 'aws-lambda';
import { createPostgres, fromPg, postgresRelayHandler, postgresSchema } from 'lanekeeper/postgres';
import type { Pool, PoolClient } from 'pg';
import * as v from 'valibot';
import { createSystemRandom } from '../../../lib/aws/on-aws.ts';
import type { Backend } from '../../../lib/core/ports/backend.ts';
import type { Store } from '../../../lib/core/ports/store.ts';
import { sqsRecord } from '../../support/sqs-events.ts';
import { createBackend, readTexts } from '../support/relay.ts';
import { planCalls } from './jobs.ts';

export type OutboxName = 'lanekeeper' | 'skip-locked' | 'last-seen';

interface Outbox {
  readonly schema: string;
  readonly relays: number;
  /** Selects the rows that a relay is still going to send. */
  readonly selectUnsent: string;
  open(
    pool: Pool,
    deliver: (ids: readonly string[]) => Promise<void>,
    store?: Store,
  ): {
    transaction(work: (tx: PoolClient) => Promise<void>): Promise<void>;
    send(tx: PoolClient, group: string, id: string): Promise<unknown>;
    relay(): Promise<unknown>;
    planCalls?(): ReturnType<typeof planCalls>;
  };
}

const lanekeeper: Outbox = {
  schema: postgresSchema,
  relays: 3,
  selectUnsent: 'select from lanekeeper.outbox',
  open(pool, deliver, store) {
    const sending = createBackend(async (messages) => {
      if (randomInt(200) === 0) throw new Error('the request was lost');
      // The others would start a job.
      await deliver(readTexts(messages.filter(({ isEarly }) => !isEarly)));
      if (randomInt(200) === 0) throw new Error('the response was lost');
    }, exitUnlessOutage);
    const forJobs = {
      store,
      random: createSystemRandom(),
      readDeployedJobs: async () => ({ order: {} }),
    };
    const backend = { ...sending, ...forJobs } as Backend;
    const targets = { orders: v.object({ text: v.string() }) };
    const postgres = createPostgres({ connect: () => fromPg(pool), targets }, backend);
    const relay = postgresRelayHandler(postgres);
    return {
      transaction: postgres.transaction,
      send: (tx, group, text) => postgres.send(tx, 'orders', { group, body: { text } }),
      planCalls: () => planCalls(postgres),
      relay: () =>
        relay({ Records: [sqsRecord('a1')] }, {
          getRemainingTimeInMillis: () => 30_000,
        } as Context),
    };
  },
};

const afterLastSeen = 'where id > (select coalesce(max(id), 0) from outbox where is_sent)';

export const outboxes: Readonly<Record<OutboxName, Outbox>> = {
  lanekeeper,
  'skip-locked': createUsualOutbox(
    3,
    'where not is_sent order by created_at, id limit 100 for update skip locked',
    'where not is_sent',
  ),
  'last-seen': createUsualOutbox(1, `${afterLastSeen} order by id limit 100`, afterLastSeen),
};

function createUsualOutbox(relays: number, nextRows: string, unsentRows: string): Outbox {
  return {
    schema: `create table outbox (
      id bigserial primary key, group_id text, body text, created_at timestamptz default now(), is_sent boolean default false)`,
    relays,
    selectUnsent: `select from outbox ${unsentRows}`,
    open(pool, deliver) {
      const { transaction } = fromPg(pool);
      return {
        transaction,
        send: (tx, group, id) =>
          tx.query('insert into outbox (group_id, body) values ($1, $2)', [group, id]),
        relay: () =>
          transaction(async (tx) => {
            const { rows } = await tx.query(`select id, body from outbox ${nextRows}`);
            await deliver(rows.map((row) => row.body));
            await tx.query('update outbox set is_sent = true where id = any ($1)', [
              rows.map((row) => row.id),
            ]);
          }),
      };
    },
  };
}

/** The relay reports its errors and goes on, so a fault in its SQL would otherwise only slow the test down. No row may be dropped. */
function exitUnlessOutage(event: Parameters<Backend['observe']>[0]): void {
  if (event.kind !== 'outbox-relay-failed' && event.kind !== 'outbox-dropped') return;
  if (event.failure.action === 'wait') return;
  process.stderr.write(`${event.failure.message}\n`);
  process.exit(1);
}
