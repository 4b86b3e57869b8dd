/*
 * Previews and applies an action on the job that a request names. It also decides whether the operator is asked first,
 * and whether the preview *pins* the job's state, which means that the action is refused if that state changes.
 */

import { isDebounced } from '../../../../jobs/debounce/debounce-row.ts';
import { findDebounceRow } from '../../../../jobs/debounce/find-row.ts';
import { hasEnded, type JobRow } from '../../../../jobs/row/job-row.ts';
import type { ActionPreview, Call } from '../../operation.ts';
import type { JobSource } from '../../source.ts';
import { losesPlaceInGroup } from '../advice.ts';
import { findJob } from '../find-job.ts';
import { applyJobAction } from './actions.ts';
import { toSeenJob } from './offers.ts';
import { previewJobAction } from './preview.ts';
import type { JobAction, JobOutcome, JobReference, SeenJob } from './requests.ts';

/** The part of a request that names a job. */
export interface NamedJob {
  /** The job's name, or its id if there is no `key`. */
  readonly job: string;
  readonly key?: string | undefined;
  /** If this is absent, the action applies whatever the job's state is. */
  readonly seen?: Omit<SeenJob, 'id'> | undefined;
}

type WithoutJob<Action> = Action extends { readonly job: unknown } ? Omit<Action, 'job'> : never;

type Change = WithoutJob<JobAction>;

export async function previewOnJob(
  source: JobSource,
  { job: name, key, seen, ...change }: NamedJob & Change,
  { caller }: Call,
): Promise<ActionPreview<NamedJob>> {
  const job = await findJob(source, [name, key]);
  const preview = await previewJobAction(source, { ...change, job: referTo(job, seen) });
  return {
    ...preview,
    isPossible:
      preview.isPossible || (preview.would === 'refused' && completesCancellation(job, change)),
    isRisky: isRisky(job, change),
    pins: pinJob(job, seen, pinsState(job, change, caller)),
  };
}

/** The operator agrees to forget one version, and not another that arrives while they are reading the preview. */
export async function previewReset(
  source: JobSource,
  request: NamedJob & { readonly version?: number | undefined },
) {
  const job = await findJob(source, [request.job, request.key]);
  const found = isDebounced(job) ? await findDebounceRow(source.backend.store, job) : undefined;
  const version = request.version ?? found?.row?.version;
  const preview = await previewJobAction(source, { kind: 'reset-version', job, version });
  return { ...preview, pins: { job: job.name, key: job.key, version } };
}

export async function applyOnJob(
  source: JobSource,
  { job: name, key, seen, ...change }: NamedJob & Change,
): Promise<JobOutcome> {
  const job = await findJob(source, [name, key]);
  return applyJobAction(source, { ...change, job: referTo(job, seen) });
}

/** Pins the job's name and key, because they make the command that a dialog shows easier to check than the id does. */
export function pinJob(job: JobRow, seen: NamedJob['seen'], withState: boolean): NamedJob {
  const { id, ...current } = toSeenJob(job);
  return { job: job.name, key: job.key, seen: seen ?? (withState ? current : undefined) };
}

const referTo = ({ id }: JobRow, seen: NamedJob['seen']): JobReference => ({ id, ...seen });

/**
 * An operator who is asked agrees to the action on the job that the preview describes. If a running job is cancelled
 * during the question, for example, a retry by force must not revive it.
 *
 * The exception is the cancellation of an unfinished job in a terminal. Such a job changes by itself all the time, so
 * the operator might never confirm quickly enough. A job that has ended changes only if somebody else retries or
 * cancels it, and the operator should know of that decision before they act.
 */
function pinsState(job: JobRow, change: Change, caller: Call['caller']): boolean {
  if (caller !== 'terminal') return caller === 'console';
  return change.kind === 'cancel' ? hasEnded(job) : isRisky(job, change);
}

/**
 * A retry needs a confirmation if it may do something that the operator doesn't expect:
 *
 * - `from` repeats all later steps, including those that the job's code ran in parallel branches.
 * - `input` keeps the saved steps, whose results come from the old input.
 * - `force` on a cancelled child job skips the saved steps, although a consumer may have undone their work after the
 *   cancellation. For example, the job would not charge a card again after the consumer has refunded the charge.
 * - `force` on a running job starts a new attempt while the code of the old attempt may still be running.
 * - A failed job that doesn't block its group runs after the group's newer jobs, and can overwrite their work.
 */
function isRisky(job: JobRow, change: Change): boolean {
  if (change.kind !== 'retry') return change.kind === 'cancel';
  if (change.from !== undefined || change.input !== undefined) return true;
  if (job.status === 'failed' && losesPlaceInGroup(job)) return true;
  return change.force === true && (job.status === 'cancelled' || job.status === 'running');
}

/**
 * If a running job was already asked to stop, a forced retry completes that cancellation. It counts as refused, because
 * the job doesn't run again, but it still takes the job away from its worker.
 */
function completesCancellation(job: JobRow, change: Change): boolean {
  const isForcedRetry = change.kind === 'retry' && change.force === true;
  return isForcedRetry && job.status === 'running' && job.cancelRequestedAt !== undefined;
}
