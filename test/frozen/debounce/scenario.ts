// The dump in this folder is what this scenario left behind when the folder was added.

import type { PGlite } from '@electric-sql/pglite';
import { type Duration, hours, minutes, seconds } from 'lanekeeper';
import { postgresSchema } from 'lanekeeper/postgres';
import type { Dump } from '../support/dump.ts';
import { startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { connect, index, update } from './app.ts';

export async function runScenario(database: PGlite): Promise<Dump> {
  await database.exec(postgresSchema);
  const postgres = connect(database);
  await using stack = startStack({ jobs: [index], postgres, now: new Date('2026-03-01T00:00Z') });
  const { jobs, clock, faults } = stack.local;
  async function send(id: string, versions: readonly number[], gap: Duration): Promise<void> {
    for (const version of versions) {
      await jobs.submit(index, update(id, version));
      await clock.advance(gap);
    }
  }

  // A burst that has run, and a failed job after which a newer one has run.
  await send('done', [3, 9, 5], seconds(1));
  await jobs.submit(index, {
    key: 'broken:1',
    input: { id: 'broken', version: 1, isBroken: true },
  });
  await clock.advance(hours(2));
  await send('broken', [2], hours(2));
  // The second job of this key waits for the rate as a placeholder, and the last one waits behind it.
  await send('busy', [1, 2, 3, 4], minutes(6));
  // A job in its quiet time, two that haven't been compared, and a submission in the PostgreSQL outbox.
  await send('quiet', [7], seconds(5));
  faults.outage('stream', hours(1));
  faults.outage('lambda', hours(1));
  await send('new', [8, 6], seconds(1));
  await postgres.transaction((tx) => postgres.submit(tx, index, update('done', 8)));
  return takeDump(stack, { database, schema: postgresSchema, outside: {} });
}
