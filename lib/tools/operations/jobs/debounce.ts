/*
 * Explains a debounced job to an operator: its version, its quiet time, and what a newer job means for it.
 *
 * Each debounce key has a *debounce row*, which names the key's newest job and remembers that job's version.
 * jobs/debounce/debounce-row.ts explains how lanekeeper uses the row.
 */

import type { Store } from '../../../core/ports/store.ts';
import { parseErrorName } from '../../../core/stored/error-ids.ts';
import type { Instant } from '../../../core/time.ts';
import {
  type DebounceRow,
  isPending,
  isRanked,
  readDebounceRow,
} from '../../../jobs/debounce/debounce-row.ts';
import { findDebounceRow } from '../../../jobs/debounce/find-row.ts';
import type { JobRow, JobState } from '../../../jobs/row/job-row.ts';
import { findStartTime } from '../../../jobs/transitions.ts';
import { type ReadResult, success, tryRead } from '../read-result.ts';
import { code, joinSentences, say, type Text, time } from '../text.ts';
import { linkJobWithKey } from './phrases.ts';

/** The result of reading a debounce row, which may not exist. It is `undefined` for a job that isn't debounced. */
export type KeyState = ReadResult<DebounceRow | undefined> | undefined;

/** Reads the debounce row for a job or for a request to submit one. Without a `debounce`, this makes no request. */
export async function readKeyState(
  store: Store,
  { name, debounce, tenant }: Pick<JobRow, 'name' | 'debounce' | 'tenant'>,
): Promise<KeyState> {
  if (debounce === undefined) return undefined;
  const job = { name, debounce, tenant };
  // Only a job with a rank has been given one of the rows that the tenants of a debounce key can have.
  if (debounce.rank === undefined)
    return tryRead(async () => success((await findDebounceRow(store, job)).row));
  return tryRead(async () => success(await readDebounceRow(store, job)));
}

export const findRow = (state: KeyState): DebounceRow | undefined =>
  state?.kind === 'read' ? state.value : undefined;

/** Returns the sentences that a debounced job's summary has in addition to those of any other job. */
export function describeDebounce(job: JobRow, state: KeyState, now: Instant): Text {
  return joinSentences(
    describeQuietTime(job, now),
    describePlaceholder(job, findRow(state)),
    describeVersions(job, state),
  );
}

/** Whether a debounced job has yet to start. Any start time that it waits for is then the end of its quiet time. */
export const isBeforeFirstRun = (job: JobRow): boolean =>
  job.debounce !== undefined && isPending(job);

function describeQuietTime(job: JobRow, now: Instant): Text | undefined {
  const end = findStartTime(job) ?? now;
  if (job.debounce === undefined || !isPending(job) || end <= now) return undefined;
  const { since = job.submittedAt, maxWait } = job.debounce;
  const latest = (since + maxWait) as Instant;
  return joinSentences(
    // The summary of a job that waits only for its quiet time already says when that time ends.
    job.reason === 'group' && say`The job also waits for its quiet time, until ${time(end)}.`,
    say`A newer job can still supersede this job. Each new job of its debounce key restarts the quiet time, but ${code('maxWait')} ends it at ${time(latest)} at the latest.`,
    say`The command ${code('jobs retry')} ends the quiet time immediately.`,
  );
}

/** A job that has waited for `maxWait` isn't superseded by a newer job until its turn comes. */
function describePlaceholder(job: JobRow, row: DebounceRow | undefined): Text | undefined {
  if (row === undefined || !isRanked(job) || !isPending(job)) return undefined;
  if (job.debounce.rank >= row.rank) return undefined;
  if (job.debounce.mustRun)
    return say`The job has taken over the turn of an update that had waited for ${code('maxWait')}, so it runs before the newer job ${linkJobWithKey(job, row.key)}.`;
  return say`The job has waited for its ${code('maxWait')}, and normally doesn't run. It passes its turn on to the newer job ${linkJobWithKey(job, row.key)}, unless that job is cancelled.`;
}

function describeVersions(job: JobRow, state: KeyState): Text | undefined {
  if (state === undefined) return undefined;
  const version = job.debounce?.version;
  const own = version === undefined ? 'The job has no version' : `The job has version ${version}`;
  if (state.kind === 'failed')
    return say`${own}, and the version that its debounce key remembers could not be read (${state.reason}).`;
  const row = state.value;
  if (row?.version === undefined)
    return version === undefined
      ? undefined
      : say`${own}, and its debounce key remembers no version.`;
  if (row.key === job.key) return say`${own}, which its debounce key remembers as the highest.`;
  return say`${own}, and its debounce key remembers version ${String(row.version)}, from ${linkJobWithKey(job, row.key)}.`;
}

/** Returns the debounce row if it remembers a higher version than the job has, which keeps such a job from running. */
export function findHigherVersion(
  { debounce }: Pick<JobState, 'debounce'>,
  state: KeyState,
): DebounceRow | undefined {
  const row = findRow(state);
  if (row?.version === undefined || debounce?.version === undefined) return undefined;
  return row.version > debounce.version ? row : undefined;
}

/**
 * Whether a failed job is *outdated*: a newer job of its debounce key has started, so a retry would only fail with
 * `job-superseded`. Without `state`, we know that only of a job that has already failed in this way.
 */
export function isOutdated(job: JobRow, state?: KeyState): boolean {
  if (job.status !== 'failed' || !isRanked(job)) return false;
  if (job.error && parseErrorName(job.error.id) === 'job-superseded') return true;
  if (state?.kind !== 'read') return false;
  // These are the conditions of `checkTurn`.
  if (state.value) return job.debounce.rank < state.value.lowestRank;
  return hasLeftItsPlace(job);
}

/** Whether a ranked job no longer holds the group lock with which it first ran, so that newer jobs can overtake it. */
export const hasLeftItsPlace = (job: JobRow): boolean =>
  isRanked(job) && job.groupLock?.position !== job.debounce.position;

export const outdatedWarning = say`A newer job with the same debounce key has started or was about to, so a retry doesn't run this job, and only fails with ${code('job-superseded')}. Cancel the job instead.`;

/** Names the jobs whose work a retry can overwrite. A debounced job never runs after a newer job of its own key. */
export const nameNewerJobs = (job: JobRow): string =>
  isRanked(job) ? "newer jobs that don't have its debounce key" : 'newer jobs';

/** Warns that a cancellation doesn't undo a job's effect on its debounce key. */
export function describeRememberedVersion(job: JobRow, state: KeyState): Text | undefined {
  const row = findRow(state);
  if (row?.key !== job.key || row.version === undefined) return undefined;
  return say`The debounce key still remembers the job's version ${String(row.version)}, so no lower version runs, even if it is waiting now. If that version is wrong, also use ${code('jobs reset-version')}.`;
}
