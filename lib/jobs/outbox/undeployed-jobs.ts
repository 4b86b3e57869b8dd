/*
 * Reports unfinished jobs that nothing will run, because a deployment has removed their definition, or because they
 * were submitted to a stack whose config doesn't list them.
 *
 * The index `due` can be searched for unfinished jobs only by their name. So the table `messages` has a *name row* for
 * each name that such jobs may have:
 *
 * - The *timer*, a Lambda function that runs every minute, writes a row for each deployed name. That row is still there
 *   after a deployment has removed the name.
 * - The *relay*, the Lambda function that reads the table's stream, writes a row when it sees a job with another name.
 *
 * The timer searches for jobs under each name that isn't deployed, and deletes the name's row once none is left.
 *
 * Dynamic schedules that nothing will run are found in the same way, under their job's *collection name*, such as
 * `@report`. That name counts as deployed while the job has the setting `dynamicSchedules`.
 */

import { shuffle } from '../../core/lists.ts';
import type { DeployedJobs } from '../../core/ports/backend.ts';
import type { Row, RowChange, Store, StoreCondition } from '../../core/ports/store.ts';
import {
  type DuePartition,
  listDueKeys,
  unfinishedPartitions,
} from '../../core/stored/index-keys.ts';
import { jobNameKey, jobNamePartition, parseJobId } from '../../core/stored/job-keys.ts';
import { dueIndex, tables } from '../../core/stored/names.ts';
import { formatCollectionName, parseCollectionName } from '../../core/stored/schedule-keys.ts';
import type { TelemetryEvent } from '../../core/telemetry/telemetry-event.ts';
import { elapsed, type Instant, minutes } from '../../core/time.ts';
import { type Engine, tryWrites } from '../engine/engine.ts';
import type { ReconcileContext } from '../engine/reconcile-context.ts';
import { reportFailedTimerWork } from '../engine/telemetry.ts';

interface NameRow {
  readonly name: string;
  /** When the name was last written, by the timer or because of a job. */
  readonly notedAt: Instant;
  /** When the timer first found that the name isn't deployed. */
  readonly missingSince: Instant | undefined;
}

/**
 * A deployment updates its functions one after the other, so they can disagree for some minutes about which jobs exist.
 * For this long, we therefore neither report the jobs of a name that is missing, nor conclude that it has no jobs.
 */
const deploymentGrace = minutes(10);

/**
 * A search takes up to 24 queries, so a run searches only this many names, which it picks at random. A single report
 * is enough for the alarm.
 */
const maxNamesPerRun = 10;

/** The timer calls this in each run. It reports one job for each name, and reports errors instead of throwing them. */
export async function reportUndeployedJobs(run: ReconcileContext): Promise<void> {
  try {
    const rows = await readJobNames(run.store);
    await noteDeployedNames(run, rows);
    const deployedNames = listDeployedNames(run.deployed);
    const missing = rows.filter(({ name }) => !deployedNames.includes(name));
    for (const row of shuffle(missing, run.random).slice(0, maxNamesPerRun))
      if (run.hasTimeLeft()) await checkMissingName(run, row);
  } catch (error) {
    reportFailedTimerWork(run, jobNamePartition, error);
  }
}

function listDeployedNames(deployed: DeployedJobs): readonly string[] {
  return Object.entries(deployed).flatMap(([name, { dynamicSchedules }]) =>
    dynamicSchedules ? [name, formatCollectionName(name)] : [name],
  );
}

/** Reads all name rows, in the order of their names. */
export async function readJobNames(store: Store): Promise<readonly NameRow[]> {
  const rows = await Array.fromAsync(store.query(tables.messages, { pk: jobNamePartition }));
  return rows.map(parseNameRow);
}

function parseNameRow({ sk, notedAt, missingSince }: Row): NameRow {
  return {
    name: String(sk),
    notedAt: notedAt as Instant,
    missingSince: missingSince as Instant | undefined,
  };
}

/** Writes the rows of the names that a deployment has added, or has brought back. */
async function noteDeployedNames(run: ReconcileContext, rows: readonly NameRow[]): Promise<void> {
  const upToDate = rows.filter(({ missingSince }) => missingSince === undefined);
  const known = new Set(upToDate.map(({ name }) => name));
  for (const name of listDeployedNames(run.deployed))
    if (!known.has(name) && run.hasTimeLeft())
      await writeNameRow(run, name, {
        kind: 'update',
        set: { notedAt: run.clock.now() },
        remove: ['missingSince'],
      });
}

async function checkMissingName(engine: Engine, row: NameRow): Promise<void> {
  const { name, notedAt, missingSince } = row;
  const now = engine.clock.now();
  if (missingSince === undefined) {
    await writeNameRow(engine, name, { kind: 'update', set: { notedAt: now, missingSince: now } });
    return;
  }
  if (elapsed(missingSince, now) < deploymentGrace) return;
  const report = await findStrandedWork(engine.store, name, now);
  if (report !== undefined) return engine.observe(report);
  // A job that has just been noted may not be in the index yet. The condition protects one that is noted after our read.
  if (elapsed(notedAt, now) >= deploymentGrace)
    await writeNameRow(engine, name, { kind: 'delete' }, [
      { kind: 'equals', field: 'notedAt', value: notedAt, guard: 'not-noted-again' },
    ]);
}

/** Returns the report for any dynamic schedule, or any queued, running or waiting job, that has this name. */
async function findStrandedWork(
  store: Store,
  name: string,
  at: Instant,
): Promise<TelemetryEvent | undefined> {
  const jobName = parseCollectionName(name);
  if (jobName !== undefined) {
    const entry = await findDueEntry(store, `schedule#${jobName}`);
    return entry && { kind: 'schedules-not-deployed', at, jobName };
  }
  for (const partition of unfinishedPartitions) {
    const entry = await findDueEntry(store, `${partition}#${name}`);
    if (entry !== undefined) return { kind: 'job-not-deployed', at, job: parseJobId(entry) };
  }
  return undefined;
}

async function findDueEntry(store: Store, partition: DuePartition): Promise<Row | undefined> {
  const readFirst = (pk: string) =>
    Array.fromAsync(store.query(tables.jobs, { index: dueIndex.index, pk, limit: 1 }));
  return (await Promise.all(listDueKeys(partition).map(readFirst))).flat()[0];
}

/** Makes the timer search for the schedules of those jobs that don't allow any. It reports errors. */
export async function noteUndeployedSchedules(
  engine: Engine,
  jobNames: readonly string[],
): Promise<void> {
  for (const name of new Set(jobNames))
    if (!engine.deployed[name]?.dynamicSchedules)
      await noteJobName(engine, formatCollectionName(name)).catch((error) =>
        reportFailedTimerWork(engine, jobNamePartition, error),
      );
}

/** Makes the timer search for unfinished jobs with this name. */
export function noteJobName(engine: Engine, name: string): Promise<boolean> {
  return writeNameRow(engine, name, { kind: 'update', set: { notedAt: engine.clock.now() } });
}

function writeNameRow(
  engine: Engine,
  name: string,
  change: RowChange,
  when: readonly StoreCondition[] = [],
): Promise<boolean> {
  return tryWrites(engine, [{ table: tables.messages, key: jobNameKey(name), when, ...change }]);
}
