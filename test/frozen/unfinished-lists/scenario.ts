// The dump in this folder is what this scenario left behind when the folder was added.

import type { PGlite } from '@electric-sql/pglite';
import { minutes } from 'lanekeeper';
import type { Dump } from '../support/dump.ts';
import { startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { app, bill, startAt } from './app.ts';

export async function runScenario(database: PGlite): Promise<Dump> {
  await using stack = startStack({ ...app, now: new Date('2026-03-01T00:00Z') });
  const { local } = stack;
  await local.jobs.submit(bill, { key: 'taken', input: 2, startAt });
  await local.jobs.submit(app.jobs[0], { key: 'may', input: null });
  for (const queue of app.queues) await local.queue(queue).send('may', { group: 'ada' });
  await local.clock.advance(minutes(2));
  return takeDump(stack, { database, schema: '', outside: {} });
}
