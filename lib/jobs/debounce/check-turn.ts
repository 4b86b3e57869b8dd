/*
 * The check that a worker makes before it starts a debounced job (see debounce-row.ts).
 *
 * A queued job holds its group lock, so no other job of its key can start between this check and the claim. If the
 * worker freezes in between and the job ends meanwhile, the claim is refused.
 */

import { fatal } from '../../core/failures/failure.ts';
import { createFailureText } from '../../core/failures/failure-text.ts';
import { type Engine, tryWrites } from '../engine/engine.ts';
import { buildTransition, type Transition } from '../engine/job-writes.ts';
import { emitForJob } from '../engine/telemetry.ts';
import { awaitsComparison, type JobRow } from '../row/job-row.ts';
import { fail, receiveTurn, supersede } from '../transitions.ts';
import { commitTransitions } from './commit-transitions.ts';
import {
  asPending,
  buildRowUpdate,
  type DebounceRow,
  isRanked,
  type RankedJob,
  readDebounceRow,
  readJobOfKey,
} from './debounce-row.ts';

/**
 * - `claim`: the job may start.
 * - `changed`: somebody else has changed the job or has yet to compare it, so its message must be delivered again.
 * - The job's new row, if we have ended the job.
 */
type Verdict = 'claim' | 'changed' | JobRow;

/** How often a placeholder tries to pass on its turn, while further updates keep replacing the newest job. */
const maxTries = 3;

/** Decides whether a queued job may start, and ends the job if a newer one runs in its place. */
export async function checkTurn(engine: Engine, job: JobRow, tries = maxTries): Promise<Verdict> {
  if (awaitsComparison(job)) return 'changed';
  // A job that was submitted before the setting was deployed runs as it would have then.
  if (!isRanked(job)) return 'claim';
  const row = await readDebounceRow(engine.store, job);
  if (job.generation > 0) return checkLaterAttempt(engine, job, row);

  const { rank, mustRun } = job.debounce;
  if (row === undefined) return 'claim';
  if (rank < row.lowestRank) return giveWay(engine, job, row);
  // If the key is too busy for the turn to be passed on, we run this job, so that the key doesn't starve.
  if (mustRun || rank >= row.rank || tries === 0) return recordStart(engine, job, row);
  const verdict = await passTurnOn(engine, job, row);
  return verdict === 'changed' ? checkTurn(engine, job, tries - 1) : verdict;
}

/** A newer job can have started since the last attempt if an operator has retried this job, or restored its row. */
async function checkLaterAttempt(
  engine: Engine,
  job: RankedJob,
  row: DebounceRow | undefined,
): Promise<Verdict> {
  const { rank, position } = job.debounce;
  if (row) return rank >= row.lowestRank ? recordStart(engine, job, row) : failRetry(engine, job);
  // The row was deleted together with a newer job. That job can't have run if this one has never left the group lock.
  return job.groupLock?.position === position ? 'claim' : failRetry(engine, job);
}

async function failRetry(engine: Engine, job: RankedJob): Promise<Verdict> {
  const failure = fatal(
    'job-superseded',
    'a newer job has replaced this job, which could now overwrite newer data. Cancel this job',
  );
  const now = engine.clock.now();
  const failed = buildTransition(job, fail(job, createFailureText(failure), now), now);
  if (!(await commitTransitions(engine, [failed]))) return 'changed';
  emitForJob(engine, failed.job, { kind: 'job-failed', failure });
  return failed.job;
}

/** Supersedes the job, in one transaction with `others`. */
async function giveWay(
  engine: Engine,
  job: RankedJob,
  row: DebounceRow,
  others: readonly Transition[] = [],
): Promise<Verdict> {
  const ended = buildTransition(job, supersede(job, row), engine.clock.now());
  return (await commitTransitions(engine, [ended, ...others])) ? ended.job : 'changed';
}

async function recordStart(engine: Engine, job: RankedJob, row: DebounceRow): Promise<Verdict> {
  const { rank } = job.debounce;
  if (rank === row.lowestRank) return 'claim';
  const isNotOvertaken = { field: 'lowestRank', value: rank, guard: 'not-overtaken' };
  const write = buildRowUpdate(job, { lowestRank: rank }, { kind: 'at-most', ...isNotOvertaken });
  return (await tryWrites(engine, [write])) ? 'claim' : 'changed';
}

/** Supersedes a placeholder, and lets the newest job run in its place. A cancelled newest job ends the whole burst. */
async function passTurnOn(engine: Engine, job: RankedJob, row: DebounceRow): Promise<Verdict> {
  const named = await readJobOfKey(engine.store, job, row.key);
  // The job is from before or after the row that we have read, so we have to read both again.
  if (named && (named.supersededBy || awaitsComparison(named))) return 'changed';
  const newest = asPending(named);
  if (newest === undefined) return giveWay(engine, job, row);
  const change = receiveTurn(newest.debounce, job.debounce.since);
  return giveWay(engine, job, row, [buildTransition(newest, change, engine.clock.now())]);
}
