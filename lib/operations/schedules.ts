import type { JobId } from '../core/ids.ts';
import { durations, tables } from '../core/resources.ts';
import { elapsed, type Instant } from '../core/time.ts';
import { createJobId, type JobRow } from '../jobs/job-row.ts';
import { readWellFormedJob } from '../jobs/malformed-rows.ts';
import type { CatalogJob } from '../plan/catalog.ts';
import { findNextTick, type Timing } from '../timer/schedule.ts';
import { parseScheduleRow, type ScheduleRow, scheduleRowKey } from '../timer/schedule-rows.ts';
import { formatJobKey } from '../timer/submit-ticks.ts';
import { type Alert, type Findings, reportUnreadable } from './findings.ts';
import { formatAge } from './format.ts';
import { found, readSection, type Section } from './section.ts';
import type { JobSource } from './source.ts';
import { say } from './text.ts';

export interface ScheduleView {
  /** As in `report/nightly`. */
  readonly id: string;
  readonly job: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly nextTick: Instant;
  /** `new` means that the function for schedules has not seen it yet, which takes up to a minute. */
  readonly state: 'new' | 'on-time' | 'overdue';
  readonly skippedTicks: number;
  readonly lastTick: Instant | undefined;
  /** The job of the last tick. It has no status once it has expired. */
  readonly lastJob:
    | { readonly id: JobId; readonly status: JobRow['status'] | undefined }
    | undefined;
}

export function readSchedules(source: JobSource): Promise<Section<readonly ScheduleView[]>> {
  return readSection(async () => found(await listSchedules(source)));
}

/** Takes one query for each job that may have schedules, and one read for each schedule's last job. */
export async function listSchedules(source: JobSource): Promise<readonly ScheduleView[]> {
  const addStatus = async ({ lastJob, ...schedule }: ScheduleView) => {
    const row = lastJob && (await readWellFormedJob(source.backend.store, lastJob.id));
    return { ...schedule, lastJob: lastJob && { id: lastJob.id, status: row?.status } };
  };
  return Promise.all((await readAllSchedules(source)).map(addStatus));
}

export async function checkSchedules(source: JobSource): Promise<Findings> {
  const schedules = await readSection(async () => found(await readAllSchedules(source)));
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

/** Leaves out the status of their last jobs, which costs one more read for each. */
async function readAllSchedules(source: JobSource): Promise<readonly ScheduleView[]> {
  const jobs = source.catalog.jobs.filter(({ schedules }) => schedules?.length !== 0);
  return (await Promise.all(jobs.map((job) => readSchedulesOfJob(source, job)))).flat();
}

/** If the catalog doesn't list the schedules, their rows do. */
async function readSchedulesOfJob({ backend }: JobSource, job: CatalogJob) {
  const rows = new Map<string, ScheduleRow | undefined>();
  const { pk, sk: prefix = '' } = scheduleRowKey(job.name, '');
  for await (const row of backend.store.query(tables.messages, { pk }))
    if (String(row['sk']).startsWith(prefix))
      rows.set(String(row['sk']).slice(prefix.length), parseScheduleRow(row));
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
  // If the function for schedules has stopped, the next tick after now is still in the future, and all would look well.
  // So we take the first tick that the function has not handled.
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
