/*
 * Decides what `jobs.retry`, or the same action in the command line or the console, does to a job's row. A failed job
 * runs again. For an *open* job, one that has not ended, a retry can cut a delay short or restart the job.
 *
 * These functions only build the writes, which the caller commits.
 */

import { type Failure, fatal } from '../../core/failures/failure.ts';
import { makeUncatchable } from '../../core/failures/uncatchable.ts';
import type { StoreCondition } from '../../core/ports/store.ts';
import { hashInput } from '../../core/stored/hashes.ts';
import type { Instant } from '../../core/time.ts';
import { canonicalJson } from '../../core/values/canonical-json.ts';
import { listNeededKeys } from '../candidates.ts';
import { hasSpaceForEvent } from '../engine/event-sizes.ts';
import { extendChange } from '../engine/job-writes.ts';
import type { InputFields } from '../engine/stored-input.ts';
import { canRunAgain, hasEnded, type JobRow } from '../row/job-row.ts';
import { findRecord, listRecords, noNewNotification } from '../row/records.ts';
import { forgetCalls, listCallsFrom, nameCalls, requireNewOutcome } from '../steps/forget-steps.ts';
import { adviseOnNewKey, replacementGuide } from '../steps/new-key-advice.ts';
import {
  dropStartAt,
  type JobChange,
  newOrphans,
  retry,
  waitForRetry,
  wake,
} from '../transitions.ts';
import { decideCancel, takeFromWorker, waitsForStart } from './decide-cancel.ts';
import { buildDecision, buildReplacement, type OperatorDecision } from './operator-decision.ts';

export interface Retry {
  readonly kind: 'retry';
  readonly force: boolean;
  readonly reason: string | undefined;
  /** The name of a saved step or wait. It runs again, and so do the steps and waits that finished after it. */
  readonly from?: string | undefined;
  /** A new input with which the job runs again. */
  readonly correction?: InputFields;
  /** Allows a new input although the job has notifications, which the job will take as answers about that input. */
  readonly reuseNotifications?: boolean | undefined;
}

/** @param position - the job's new place in its group's waiting list, if the job has to join that list again */
export function decideRetryOfEndedJob(
  job: JobRow,
  action: Retry,
  now: Instant,
  position: number | undefined,
): OperatorDecision {
  const { correction, reason, force, from } = action;
  // `canRunAgain` accepts a failed job. It also accepts a cancelled child job, because its parent can't finish without
  // it. For a cancelled job we require `force`, so that a loop that retries many jobs doesn't revive it by mistake.
  if (!canRunAgain(job) || (job.status === 'cancelled' && !force)) return { result: 'finished' };
  // Suppose that a step failed, and the job's code caught the error, ran another step and then threw. The step's error
  // is saved, so a plain retry would get that error again and fail in the same way. A saved timeout of a wait can have
  // the same effect. `requireNewOutcome` throws for such a job, and asks the operator to pass `from`.
  if (from === undefined && !force) requireNewOutcome(job);
  if (!hasSpaceForEvent(job))
    throw fatal(
      'events-full',
      `job ${job.id} can't be retried, because the history of its earlier runs has filled its item in DynamoDB. Submit the work under a new job key instead. ${adviseOnNewKey(job)}`,
    );
  const when = guardNotifications(job, action);
  // We keep a hash of the first input, so that a repeat of the original submission is still recognized.
  const set = correction && {
    input: correction.input,
    inputKey: correction.inputKey,
    originalInputHash: job.originalInputHash ?? hashInput(job),
  };
  // If DynamoDB's response is lost, the caller sends our write again. If that is refused, the first send may have
  // succeeded, so the caller passes the job's current row to `wasApplied`. The retry has taken effect if the job has
  // the input that we asked for, and is open again. The job may also have run and ended already, which we can tell from
  // its higher generation. That counter rises when a worker takes a job, or when a job that has run is retried.
  const wasApplied = (current: JobRow) =>
    (current.generation > job.generation || !hasEnded(current)) &&
    hashInput(current) === hashInput(correction ?? job);
  const restart = extendChange(retry(job, now, position), { set: { ...set }, when });
  const change = addReason(restart, reason);
  if (from === undefined) return { ...buildDecision('changed', job, change, now), wasApplied };

  // A retry from a step also deletes the saved steps and waits (the *calls*) from that step onwards. Their objects in
  // S3 are then no longer needed, so `newOrphans` asks the cleanup function to look for them.
  const calls = listCallsFrom(job, from);
  const orphans = listNeededKeys(job).length > 0 ? { set: newOrphans } : {};
  const names = nameCalls(calls);
  // The row records the first ten names, so that an operator can see what was repeated.
  const retriedFrom = { time: now, count: names.length, names: names.slice(0, 10) };
  const jobWithoutCalls = { ...forgetCalls(job, calls, force), retriedFrom };
  const transition = buildReplacement(jobWithoutCalls, extendChange(change, orphans), now);
  // Here `wasApplied` is not enough, because another operator may have retried the job without `from`, which deletes no
  // calls. So we also check that the row's calls have changed. We can't require them to be gone, because the retried
  // job may already have saved new calls under the same names.
  const serializeCalls = (row: JobRow) =>
    canonicalJson(calls.map(({ kind, name }) => findRecord(row, kind, name) ?? null));
  const wasAppliedFromStep = (row: JobRow) =>
    wasApplied(row) && serializeCalls(row) !== serializeCalls(job);
  return { result: 'changed', transition, wasApplied: wasAppliedFromStep };
}

/**
 * Ends a job's wait for its next attempt or for its `startAt` time. With `force`, it also restarts a running job. It
 * doesn't end a sleep or a wait for other jobs.
 */
export function decideRetryOfOpenJob(job: JobRow, action: Retry, now: Instant): OperatorDecision {
  const { correction, reason, force, from } = action;
  if (from !== undefined) throw unfinishedFailure(job, 'run again from a step');
  if (correction) return refuseCorrection(job, correction);
  // `job.reason` says why the job is waiting, whereas `reason` is the operator's explanation for the retry.
  if (job.reason === 'retry' || waitsForStart(job))
    return buildDecision('woken', job, addReason(wake(job, now), reason), now);
  // This job must still wait for the earlier jobs of its group, but then no longer for its `startAt` time.
  if (job.reason === 'group' && (job.startAt ?? now) > now)
    return buildDecision('woken', job, addReason(dropStartAt(), reason), now);
  if (job.status !== 'running' || !force) return { result: 'already' };
  // A job that has been asked to stop is not restarted. We complete its cancellation instead.
  if (job.cancelRequestedAt !== undefined)
    return decideCancel(job, { force, reason: job.cancelReason }, now);
  const change = extendChange(waitForRetry(job, now), takeFromWorker(job, now));
  // `takeFromWorker` raises the generation, so a higher generation shows that the restart has taken effect.
  const wasApplied = ({ generation }: JobRow) => generation > job.generation;
  return { ...buildDecision('changed', job, addReason(change, reason), now), wasApplied };
}

/**
 * Refuses a new input for a job that has been notified, whether or not it has read the notification. Suppose that a
 * manager has approved a refund of $10, and the new input says $100. The job's wait would return the old approval. We
 * can't discard the notifications instead, because one may be the notice of a payment, which nobody sends twice.
 *
 * @returns the conditions that the retry's write must have
 */
function guardNotifications(job: JobRow, action: Retry): readonly StoreCondition[] {
  const changesInput = hashInput(action.correction ?? job) !== hashInput(job);
  if (!changesInput || action.reuseNotifications === true) return [];
  const names = new Set(listRecords(job, 'notification').map(([, { name }]) => name));
  // A notification doesn't raise the job's version, so the write needs a condition of its own to notice a new one.
  if (names.size === 0) return [noNewNotification(job)];
  const list = [...names].map((name) => JSON.stringify(name)).join(', ');
  throw makeUncatchable(
    fatal(
      'job-notified',
      `job ${job.id} was not retried, because it has received notifications (${list}) that would also count for the new input. For example, an approval of the old amount would approve the new amount. Replace the job as described in ${replacementGuide}. Retry it with "reuseNotifications" only if those notifications still apply, or if the job's code checks that they do`,
    ),
  );
}

function addReason(change: JobChange, reason: string | undefined): JobChange {
  return extendChange(change, { set: { retryReason: reason?.toWellFormed() } });
}

/** Refuses to give an open job another input. The job's current input is accepted, so that a repeated call succeeds. */
function refuseCorrection(job: JobRow, correction: InputFields): OperatorDecision {
  if (hashInput(job) === hashInput(correction)) return { result: 'already' };
  throw unfinishedFailure(job, 'be retried with a different input');
}

function unfinishedFailure(job: JobRow, action: string): Failure {
  return fatal(
    'job-unfinished',
    `job ${job.id} is ${job.status}, and only a failed job can ${action}. Let it continue, or submit a replacement under a new key. ${adviseOnNewKey(job)}`,
  );
}
