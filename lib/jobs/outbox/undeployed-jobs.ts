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
 */

import type { JobId } from '../../core/ids.ts';
import { shuffle } from '../../core/lists.ts';
import type { Row, RowChange, Store, StoreCondition } from '../../core/ports/store.ts';
import { listDueKeys, unfinishedPartitions } from '../../core/stored/index-keys.ts';
import { jobNameKey, jobNamePartition, parseJobId } from '../../core/stored/job-keys.ts';
import { dueIndex, tables } from '../../core/stored/names.ts';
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
    const missing = rows.filter(({ name }) => !Object.hasOwn(run.deployed, name));
    for (const row of shuffle(missing, run.random).slice(0, maxNamesPerRun))
      if (run.hasTimeLeft()) await checkMissingName(run, row);
  } catch (error) {
    reportFailedTimerWork(run, jobNamePartition, error);
  }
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
  for (const name of Object.keys(run.deployed))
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
  const job = await findUnfinishedJob(engine.store, name);
  if (job !== undefined) return engine.observe({ kind: 'job-not-deployed', at: now, job });
  // A job that has just been noted may not be in the index yet. The condition protects one that is noted after our read.
  if (elapsed(notedAt, now) >= deploymentGrace)
    await writeNameRow(engine, name, { kind: 'delete' }, [
      { kind: 'equals', field: 'notedAt', value: notedAt, guard: 'not-noted-again' },
    ]);
}

/** Returns any job with this name that is queued, running or waiting. */
async function findUnfinishedJob(store: Store, name: string): Promise<JobId | undefined> {
  for (const partition of unfinishedPartitions) {
    const readFirst = (pk: string) =>
      Array.fromAsync(store.query(tables.jobs, { index: dueIndex.index, pk, limit: 1 }));
    const [first] = (await Promise.all(listDueKeys(`${partition}#${name}`).map(readFirst))).flat();
    if (first !== undefined) return parseJobId(first);
  }
  return undefined;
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
