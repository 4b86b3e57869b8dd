// The dump in this folder is what this scenario left behind when the folder was added.
// Each shop is named after the status that it has in the dump.

import type { PGlite } from '@electric-sql/pglite';
import { days, hours, minutes, seconds, tenantAction } from 'lanekeeper';
import { postgresSchema } from 'lanekeeper/postgres';
import type { Dump } from '../support/dump.ts';
import { startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { action, allJobs, connect, index, order, report, update } from './app.ts';

export async function runScenario(database: PGlite): Promise<Dump> {
  await database.exec(postgresSchema);
  const postgres = connect(database);
  await using stack = startStack({ jobs: allJobs, postgres, now: new Date('2026-03-01T00:00Z') });
  const { jobs, clock, faults } = stack.local;
  async function fill(shop: string, orders: number): Promise<void> {
    await jobs.submit(report, { key: shop, input: { shop } });
    await jobs.submit(index, update(shop, 5));
    for (let number = 1; number <= orders; number++)
      await jobs.submit(order, { key: `${shop}:${number}`, input: { shop } });
    await clock.advance(minutes(1));
  }

  // The first shop takes the debounce key's first row, so the later shops get rows of their own.
  await fill('open', 2);
  await fill('closed', 2);
  await fill('erased', 1);
  await jobs.submit(tenantAction, action('closed', 'close'));
  // This erasure also leaves bookmarks behind.
  await jobs.submit(tenantAction, action('erased', 'erase'));
  await clock.advance(days(2));

  await fill('erasing', 2);
  await jobs.submit(tenantAction, action('erasing', 'erase'));
  await clock.advance(hours(2));

  // A slow cancellation makes the pass save its position, and then the action's worker crashes.
  await fill('closing', 6);
  faults.slow('complete', seconds(11));
  await jobs.submit(tenantAction, action('closing', 'close'));
  await clock.advance(seconds(5));
  faults.crash({ at: 'complete', when: 'before' });
  await clock.advance(seconds(10));

  faults.outage('lambda', hours(1));
  await postgres.transaction(async (tx) => {
    await postgres.submit(tx, index, update('open', 6));
    await postgres.submit(tx, index, update('closed', 6));
  });
  return takeDump(stack, { database, schema: postgresSchema, outside: {} });
}
