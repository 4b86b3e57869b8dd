// Counts what the client's calls use, beside the single request with which an app would keep such a row by hand.

import { seconds } from 'lanekeeper';
import { tables } from '../../lib/core/stored/names.ts';
import { deploy, subtract, type Usage } from '../usage.ts';
import { buildSchedule, defineReport } from './report-job.ts';

/** The figures include the relay's invocations that a call causes. */
export async function measureCalls(): Promise<Record<string, Usage>> {
  const report = defineReport('skip');
  await using local = deploy([report]);
  const { jobs, parts } = local;
  const schedule = buildSchedule(0);
  const row = { table: tables.jobs, key: { pk: 'bare', sk: 'bare' }, when: [] };
  const calls = {
    PutItem: () => parts.store.commit([{ ...row, kind: 'put', fields: schedule }]),
    'jobs.schedule, new': () => jobs.schedule(report, schedule),
    'jobs.schedule, unchanged': () => jobs.schedule(report, schedule),
    'jobs.schedule, new time': () => jobs.schedule(report, { ...schedule, cron: '0 8 * * *' }),
    GetItem: () => parts.store.read(row.table, row.key),
    'jobs.getSchedule': () => jobs.getSchedule(report, schedule.key),
    DeleteItem: () => parts.store.commit([{ ...row, kind: 'delete' }]),
    'jobs.unschedule': () => jobs.unschedule(report, schedule.key),
  };
  const results: Record<string, Usage> = {};
  for (const [name, call] of Object.entries(calls)) {
    const before = local.readUsage();
    await call();
    await local.clock.advance(seconds(2));
    results[name] = subtract(local.readUsage(), before);
  }
  return results;
}
