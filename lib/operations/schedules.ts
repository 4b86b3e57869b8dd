import { durations, tables } from '../core/resources.ts';
import { elapsed, type Instant } from '../core/time.ts';
import { createJobId } from '../jobs/job-row.ts';
import { readWellFormedJob } from '../jobs/malformed-rows.ts';
import { findNextTick, type Timing } from '../timer/schedule.ts';
import {
  formatJobKey,
  parseScheduleRow,
  type ScheduleRow,
  scheduleRowKey,
} from '../timer/submit-ticks.ts';
import { type Alert, type Findings, reportUnreadable } from './findings.ts';
import { formatAge } from './format.ts';
import type { ScheduleView } from './queues/views.ts';
import { found, readSection, type Section } from './section.ts';
import type { CatalogJob, JobSource } from './source.ts';
import { say } from './text.ts';

export function readSchedules(source: JobSource): Promise<Section<readonly ScheduleView[]>> {
  return readSection(async () => found(await listSchedules(source)));
}

/** Takes one query for each job that may have schedules, and one read for each schedule's last job. */
export async function listSchedules(source: JobSource): Promise<readonly ScheduleView[]> {
  const addStatus = async ({ lastJob, ...schedule }: ScheduleView) => {
    const row = lastJob && (await readWellFormedJob(source.backend.store, lastJob.id));
    return { ...schedule, lastJob: lastJob && { id: lastJob.id, status: row?.status } };
  };
  return Promise.all((await readPositions(source)).map(addStatus));
}

export async function checkSchedules(source: JobSource): Promise<Findings> {
  const schedules = await readSection(async () => found(await readPositions(source)));
  if (schedules.kind === 'failed')
    return { alerts: [reportUnreadable('the schedules', schedules.reason)], checks: [] };
  const now = source.backend.clock.now();
  const alerts = schedules.value
    .filter(({ state }) => state === 'overdue')
    .map(
      ({ id, nextTick }): Alert => ({
        kind: 'schedule',
        severity: 'error',
        title: say`The schedule ${id} is overdue`,
        detail: say`Its tick was due ${formatAge(elapsed(nextTick, now))} ago. Check the log of the function for schedules.`,
        link: { label: 'Open schedules', to: { kind: 'schedules' } },
      }),
    );
  const hasPassed = alerts.length === 0 && schedules.value.length > 0;
  return { alerts, checks: hasPassed ? [{ name: 'Schedules', detail: 'none is overdue' }] : [] };
}

async function readPositions(source: JobSource): Promise<readonly ScheduleView[]> {
  const jobs = source.catalog.jobs.filter(({ schedules }) => schedules?.length !== 0);
  return (await Promise.all(jobs.map((job) => readPositionsOfJob(source, job)))).flat();
}

/** The row of a schedule stays after the schedule was removed, so the catalog decides which exist, if it knows. */
async function readPositionsOfJob({ backend }: JobSource, job: CatalogJob) {
  const rows = new Map<string, ScheduleRow | undefined>();
  const { pk } = scheduleRowKey(job.name, '');
  for await (const row of backend.store.query(tables.messages, { pk }))
    rows.set(String(row['sk']), parseScheduleRow(row));
  const stored = [...rows].flatMap(([name, row]) => (row ? { ...row, name } : []));
  return (job.schedules ?? stored).map((schedule) =>
    describeSchedule(job.name, schedule, rows.get(schedule.name), backend.clock.now()),
  );
}

function describeSchedule(
  job: string,
  schedule: Timing & { readonly name: string },
  row: ScheduleRow | undefined,
  now: Instant,
): ScheduleView {
  const { name, cron, timeZone } = schedule;
  const { lastTick, skippedTicks = 0 } = row ?? {};
  const hasStarted = row?.cron === cron && row.timeZone === timeZone;
  // The next tick counts from the row's position and not from now, so that a stopped schedule doesn't look healthy.
  const nextTick = findNextTick(schedule, hasStarted ? row.handledUntil : now);
  const stateIfStarted = elapsed(nextTick, now) > durations.timerTimeout ? 'overdue' : 'on-time';
  const state = hasStarted ? stateIfStarted : 'new';
  const lastJob =
    lastTick === undefined
      ? undefined
      : { id: createJobId(job, formatJobKey(schedule, lastTick)), status: undefined };
  const id = `${job}/${name}`;
  return { id, job, cron, timeZone, nextTick, state, skippedTicks, lastTick, lastJob };
}
