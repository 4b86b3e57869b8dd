// The dump in this folder is what this scenario left behind when the folder was added.

import type { PGlite } from '@electric-sql/pglite';
import { createJobs, hours, type Instant, minutes, seconds } from 'lanekeeper';
import type { Dump } from '../support/dump.ts';
import { startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { allJobs, backup, hourly, report, sync } from './app.ts';

export async function runScenario(database: PGlite): Promise<Dump> {
  // The function `schedules` runs half a minute before each run, so its messages are delayed for that long.
  await using stack = startStack({ jobs: allJobs, now: new Date('2026-03-01T00:00:30Z') });
  const { jobs, clock, faults } = stack.local;
  await jobs.schedule(report, { key: 'acme/hourly', cron: hourly, input: { shop: 'acme' } });
  await jobs.schedule(sync, { key: 'busy', cron: hourly, input: null });
  await jobs.schedule(sync, { key: 'removed', cron: hourly, input: null });
  await jobs.schedule(backup, { key: 'main', cron: '0 1,7 * * *', input: null });
  // The timer writes the name rows, but `startLocal` invokes it only while a job needs it.
  await Promise.all([stack.parts.timer.invoke({}), clock.advance(minutes(61))]);

  // The reports of 02:00 and 03:00 are lost, because they are more than two hours late after the outage.
  faults.outage('timer', hours(4));
  await clock.advance(hours(4));
  await clock.advance(minutes(30));

  await jobs.unschedule(sync, 'removed');
  const morning = { cron: '30 9 * * *', timeZone: 'Europe/Berlin' };
  await jobs.schedule(report, { key: 'globex/morning', ...morning, input: { shop: 'globex' } });

  // At 05:59:45, the messages for the runs of 06:00 are in the queue.
  await clock.advance(minutes(28));
  await clock.advance(seconds(15));

  // A schedule gets new times while a run of its old times is overdue. A client whose clock is behind has created it.
  const { backend } = stack.local;
  const earlier = { ...backend.clock, now: () => (clock.now() - hours(1)) as Instant };
  const moved = { key: 'moved', cron: '30 5 * * *', input: null };
  await createJobs({ ...backend, clock: earlier }).schedule(backup, moved);
  await jobs.schedule(backup, { ...moved, cron: '30 23 * * *' });
  await clock.advance(seconds(1));
  return takeDump(stack, { database, schema: '', outside: {} });
}
