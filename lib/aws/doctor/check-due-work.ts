// The index `due` lists all work that is still to do, oldest first. So the first rows of a partition show whether the
// function that reads it keeps up, and these checks cost the same for a table of any size.

import { dueIndex, tables } from '../../core/resources.ts';
import { days, minutes } from '../../core/time.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import { type DuePartition, listDueKeys } from '../../jobs/due.ts';
import { DynamoStore } from '../dynamo-store.ts';
import { createSystemRandom } from '../on-aws.ts';
import { resolveTables } from '../settings.ts';
import { type DoctorContext, getTable, listJobNames } from './context.ts';
import { type DoctorReport, type Finding, formatAge, reportTableError } from './finding.ts';

/** The rows that were read from some partitions of the index. */
interface DueJobs {
  /** As in `3`, or `at least 80` if a partition may have more. */
  readonly count: string;
  /** The job that is due first. */
  readonly id: string;
  readonly dueAt: number;
}

const rowsPerShard = 10;

/** Looks for jobs that the timer is late for, events that their target has not accepted, and blocked groups. */
export async function checkJobs(context: DoctorContext): Promise<DoctorReport> {
  const now = systemClock.now();
  const timerPartitions = [
    'check',
    ...listJobNames(context).map((name) => `wake#${name}` as const),
  ] as const;
  try {
    const overdue = await findDueJobs(context, timerPartitions, now - minutes(5));
    const unpublished = await findDueJobs(context, ['send']);
    const blocked = await findDueJobs(context, ['blocked']);
    const findings = [
      overdue && describeOverdue(overdue, now),
      unpublished && describeUnpublished(unpublished),
      blocked && describeBlocked(blocked, now),
    ].filter((finding) => finding !== undefined);
    return { findings, checked: ['overdue jobs, unpublished events and blocked groups'] };
  } catch (error) {
    return reportTableError(error);
  }
}

function describeOverdue({ count, id, dueAt }: DueJobs, now: number): Finding {
  const message = `the timer is late for jobs (${count}), such as ${id}, which was due ${formatAge(now - dueAt)}. Check that its rule is enabled, and its log for errors and timeouts`;
  return { level: 'error', code: 'timer-behind', message };
}

function describeUnpublished({ count, id }: DueJobs): Finding {
  const message = `jobs have events that their target did not accept (${count}), such as ${id}. Run "lanekeeper outbox backlog", repair the target, then run "lanekeeper outbox retry"`;
  return { level: 'error', code: 'events-unpublished', message };
}

function describeBlocked({ count, id, dueAt }: DueJobs, now: number): Finding {
  const message = `failed jobs block their groups (${count}), such as ${id}, which failed ${formatAge(now - dueAt)}. Run "lanekeeper jobs show ${id}", then retry or cancel it`;
  return { level: 'warning', code: 'group-blocked', message };
}

/** Checks that the sweeper runs. One that is never started can't report that itself. */
export function checkSweeper(context: DoctorContext): Promise<DoctorReport> {
  const now = systemClock.now();
  return findDueJobs(context, ['clean'], now - days(1)).then((overdue): DoctorReport => {
    if (overdue === undefined) return { findings: [], checked: ['the sweeper is not behind'] };
    const message = `the sweeper is late for jobs (${overdue.count}), such as ${overdue.id}, which was due ${formatAge(now - overdue.dueAt)}. Check that its rule is enabled, and its log for errors and timeouts`;
    return { findings: [{ level: 'error', code: 'sweeper-behind', message }], checked: [] };
  }, reportTableError);
}

/** Reads the first rows of each shard that are due by `endAt`, or at any time. Returns `undefined` if there are none. */
async function findDueJobs(
  context: DoctorContext,
  partitions: readonly DuePartition[],
  endAt?: number,
): Promise<DueJobs | undefined> {
  const store = new DynamoStore(
    resolveTables(context.settings),
    context.dynamo,
    createSystemRandom(),
  );
  const readShard = async (pk: string) => {
    const query = { index: dueIndex.index, pk, limit: rowsPerShard };
    const jobs: Omit<DueJobs, 'count'>[] = [];
    for await (const row of store.query(tables.jobs, { ...query, ...(endAt && { endAt }) }))
      jobs.push({ id: String(row['pk']).replace(/^job#/, ''), dueAt: Number(row['dueAt']) });
    return jobs;
  };
  const keys = partitions.flatMap(listDueKeys);
  const pages = await context.access(getTable(context, tables.jobs), 'dynamodb:Query', () =>
    Promise.all(keys.map(readShard)),
  );
  const jobs = pages.flat().sort((a, b) => a.dueAt - b.dueAt);
  const mayHaveMore = pages.some(({ length }) => length === rowsPerShard);
  return jobs[0] && { ...jobs[0], count: `${mayHaveMore ? 'at least ' : ''}${jobs.length}` };
}
