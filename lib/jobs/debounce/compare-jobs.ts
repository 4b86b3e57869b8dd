/*
 * Compares new debounced jobs with the newest job of their key, and supersedes the losers (see debounce-row.ts). The
 * relay and the timer call this before they do anything else for such a job.
 *
 * Every write is conditional, so any number of processes may compare at the same time:
 * - If two processes each find a new winner, the debounce row's condition refuses one of them, which reads again.
 * - If a worker claims a job that we are superseding, the job's row refuses one of the two writes. If the claim wins,
 *   the newer job waits for its group, and runs afterwards.
 */

import { fatal } from '../../core/failures/failure.ts';
import type { Store, StoreWrite } from '../../core/ports/store.ts';
import { parsePosition } from '../../core/stored/semaphore-keys.ts';
import { type Instant, minutes } from '../../core/time.ts';
import type { Engine } from '../engine/engine.ts';
import { buildTransition, type Transition } from '../engine/job-writes.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { emitForJob } from '../engine/telemetry.ts';
import { rowIsAbsent } from '../fencing.ts';
import { awaitsComparison, type JobRow } from '../row/job-row.ts';
import { findStartTime, rankAsNewest, supersede } from '../transitions.ts';
import { commitTransitions } from './commit-transitions.ts';
import {
  asPending,
  buildRowUpdate,
  type DebouncedJob,
  type DebounceRow,
  isDebounced,
  newestRankIs,
  type RankedJob,
  readJobOfKey,
} from './debounce-row.ts';
import { findDebounceRow } from './find-row.ts';

/** A write is refused if another process was faster. After this many tries, we leave the rest to a later call. */
const maxTries = 8;

export interface Comparison {
  /** The jobs that we have changed, as they are now. */
  readonly changed: readonly JobRow[];
  /** The jobs that still have to be compared. */
  readonly remaining: readonly JobRow[];
}

/** The fields by which two jobs are compared. */
type Update = Pick<DebounceRow, 'key' | 'version' | 'position'>;

/**
 * Compares new jobs that have the same debounce key and tenant. Only the newest of them is compared with the debounce
 * row, so the others cost one transaction each, and don't compete for that row.
 */
export async function compareJobs(engine: Engine, jobs: readonly JobRow[]): Promise<Comparison> {
  const changed = new Map<string, JobRow>();
  let remaining = jobs.filter(isNew);
  for (let tries = 0; tries < maxTries && remaining.length > 0; tries++) {
    for (const job of await tryToCompare(engine, remaining)) changed.set(job.id, job);
    const refused = remaining.filter(({ id }) => !changed.has(id));
    const rows = await Promise.all(refused.map(({ id }) => readWellFormedJob(engine.store, id)));
    remaining = rows.filter(isNew);
  }
  return { changed: [...changed.values()], remaining };
}

function isNew(job: JobRow | undefined): job is DebouncedJob {
  return job !== undefined && isDebounced(job) && awaitsComparison(job);
}

/** Settles which job is the newest, and then supersedes the other new jobs. Returns the jobs that it has changed. */
async function tryToCompare(
  engine: Engine,
  jobs: readonly DebouncedJob[],
): Promise<readonly JobRow[]> {
  const { store, clock } = engine;
  const best = jobs.reduce((a, b) => (isNewer(describeUpdate(b), describeUpdate(a)) ? b : a));
  const { job: located, row, newest, checks } = await findDebounceRow(store, best);
  const now = clock.now();
  if (row && isBeingRanked(newest, row, now)) return [];
  const pending = asPending(newest);

  const hasLost = row !== undefined && !replacesNewest(describeUpdate(best), row, newest);
  const { transitions, writes } = hasLost
    ? buildExtension(pending, jobs, now)
    : await buildTakeover(store, { best: located, jobs, row, pending, now });
  if (!(await commitTransitions(engine, transitions, [...writes, ...checks]))) return [];

  const winner = hasLost ? row : describeUpdate(best);
  const losers = jobs.filter((job) => hasLost || job !== best);
  const superseded = await Promise.all(
    losers.map(async (job) => {
      const transition = buildTransition(job, supersede(job, winner), now);
      return (await commitTransitions(engine, [transition])) ? [transition.job] : [];
    }),
  );
  const bestAsLoser = superseded.flat().find(({ id }) => id === best.id);
  if (bestAsLoser && isPast(newest)) reportLateUpdate(engine, bestAsLoser);
  return [...transitions.map(({ job }) => job), ...superseded.flat()];
}

/**
 * DynamoDB makes a transaction visible row by row, so a job may not have the rank that the debounce row shows yet. We
 * wait only briefly for that, because a job that was restored from a backup can look the same forever.
 */
function isBeingRanked(job: JobRow | undefined, row: DebounceRow, now: Instant): boolean {
  const isNamed = isNew(job) && describeUpdate(job).position === row.position;
  return isNamed && now < row.rank + minutes(1);
}

/** Whether a job has started or was cancelled, so that it can no longer stand for further updates. */
const isPast = (job: JobRow | undefined): boolean =>
  job !== undefined && !asPending(job) && !job.supersededBy;

/** A wrongly huge version makes every later update of its key look late, and only this warning shows that. */
function reportLateUpdate(engine: Engine, job: JobRow): void {
  const failure = fatal(
    'version-outdated',
    `the job won't run, because it has version ${job.debounce?.version}, and the earlier job ${JSON.stringify(job.supersededBy?.key)} had version ${job.supersededBy?.version}. That is normal for an update that arrives late. If the higher version is wrong, read node_modules/lanekeeper/docs/guides/debounce.md#reset-a-version`,
  );
  emitForJob(engine, job, { kind: 'late-update-skipped', failure });
}

/** A job that hasn't been compared either waits for its group or holds the group lock, and both record its position. */
function describeUpdate({ key, debounce, groupLock, waiterKey }: DebouncedJob): Update {
  const position = groupLock?.position ?? (waiterKey ? parsePosition(waiterKey) : 0);
  return { key, version: debounce.version, position };
}

const isNewer = (a: Update, b: Update): boolean =>
  (compareVersions(a, b) || a.position - b.position) > 0;

/** Returns 0 if the versions are equal, or if one is missing. The order of submission then decides. */
const compareVersions = (a: Update, b: Update): number =>
  a.version === undefined || b.version === undefined ? 0 : a.version - b.version;

/**
 * Whether a new job replaces the one that the debounce row names. Their positions decide only while the named job is
 * still to run, because a position is reserved before its job is written. Otherwise an update could be lost:
 * 1. A handler reserves position 1 for job A, which it submits in one transaction with a change to a product.
 * 2. That transaction is delayed. Job B gets position 2, and indexes the product without the change.
 * 3. The transaction commits, and we supersede A because of its lower position.
 */
function replacesNewest(update: Update, row: DebounceRow, newest: JobRow | undefined): boolean {
  return isPast(newest) ? compareVersions(update, row) >= 0 : isNewer(update, row);
}

/** The parts of one transaction. */
interface Changes {
  readonly transitions: readonly Transition[];
  readonly writes: readonly StoreWrite[];
}

/** Restarts the quiet time of the newest job after older updates have arrived, if that job still has a start time. */
function buildExtension(
  newest: RankedJob | undefined,
  older: readonly DebouncedJob[],
  now: Instant,
): Changes {
  const noChanges = { transitions: [], writes: [] };
  if (newest === undefined) return noChanges;
  const { since, startAt } = measureBurst(newest, older);
  if (startAt === findStartTime(newest)) return noChanges;
  const change = rankAsNewest(newest, { ...newest.debounce, since }, startAt);
  return { transitions: [buildTransition(newest, change, now)], writes: [] };
}

interface Takeover {
  /** The new job that becomes the newest, which is one of `jobs`. */
  readonly best: DebouncedJob;
  readonly jobs: readonly DebouncedJob[];
  readonly row: DebounceRow | undefined;
  /** The job that has been the newest so far, unless it has started or ended. */
  readonly pending: RankedJob | undefined;
  readonly now: Instant;
}

/** Makes a new job the newest of its key. The previous one is superseded, or becomes the placeholder. */
async function buildTakeover(store: Store, takeover: Takeover): Promise<Changes> {
  const { best, jobs, row, pending, now } = takeover;
  const placeholder = (await mustKeepPlace(store, takeover)) ? pending : undefined;
  const losers = pending && !placeholder ? [pending] : [];
  const update = describeUpdate(best);
  // A rank is roughly a time, so that ranks still rise if the debounce row was deleted and is created again.
  const rank = Math.max(now, (row?.rank ?? 0) + 1);
  const { since, startAt } = measureBurst(best, [...jobs, ...losers]);
  const debounce = { ...best.debounce, rank, position: update.position, since };
  const transitions = [
    buildTransition(best, rankAsNewest(best, debounce, startAt), now),
    ...losers.map((job) => buildTransition(job, supersede(job, update), now)),
  ];
  // We leave an existing `lowestRank` alone, because a worker may have raised it since we read the row.
  const rowUpdate = row
    ? buildRowUpdate(
        best,
        { ...update, rank, placeholder: placeholder?.key ?? row.placeholder },
        newestRankIs(row.rank),
      )
    : buildRowUpdate(best, { ...update, rank, lowestRank: rank }, rowIsAbsent);
  return { transitions, writes: [rowUpdate] };
}

/**
 * Whether the job that has been the newest so far stays as the placeholder. That is the case after its `maxWait`, unless
 * an earlier placeholder has yet to pass on its turn. Otherwise a long backlog would collect a placeholder for each
 * `maxWait`, and the newest job would have to wait behind all of them.
 */
async function mustKeepPlace(store: Store, { row, pending, now }: Takeover): Promise<boolean> {
  if (pending === undefined) return false;
  const { mustRun, since, maxWait } = pending.debounce;
  if (mustRun) return true;
  if (now < since + maxWait) return false;
  if (row?.placeholder === undefined) return true;
  const earlier = asPending(await readJobOfKey(store, pending, row.placeholder));
  return earlier === undefined || earlier.debounce.mustRun === true;
}

/**
 * Works out the wait of a job that now also stands for other updates. It starts when all their quiet times are over, but
 * at most `maxWait` after the first of them. A job has no start time if an operator has ended its quiet time, or if it
 * already waits for its limit or a worker. It then doesn't get a new one.
 */
function measureBurst(
  job: DebouncedJob,
  others: readonly DebouncedJob[],
): { readonly since: Instant; readonly startAt: Instant | undefined } {
  const burst = [job, ...others];
  const since = Math.min(
    ...burst.map((each) => each.debounce.since ?? each.submittedAt),
  ) as Instant;
  if (findStartTime(job) === undefined) return { since, startAt: undefined };
  const quietUntil = Math.max(...burst.map((each) => findStartTime(each) ?? 0));
  return { since, startAt: Math.min(quietUntil, since + job.debounce.maxWait) as Instant };
}
