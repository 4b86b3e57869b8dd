/*
 * Decides what a request to cancel a job does to the job's row. A running job is only asked to stop, unless the request
 * has `force`. Any other job that can be cancelled ends immediately. The caller commits the resulting writes.
 */

import type { Instant } from '../../core/time.ts';
import { listNeededKeys } from '../candidates.ts';
import { addPastAttempt, stoppedByOperator } from '../engine/history.ts';
import { extendChange } from '../engine/job-writes.ts';
import { getStatus, hasEnded, type JobRow } from '../row/job-row.ts';
import type { Closure } from '../row/tenant-row.ts';
import { end, type JobChange, newOrphans, requestCancel } from '../transitions.ts';
import { buildDecision, type OperatorDecision } from './operator-decision.ts';

export interface Cancellation {
  readonly force: boolean;
  readonly reason: string | undefined;
  /** Set if the job is cancelled because its tenant is being closed or erased. */
  readonly closure?: Closure | undefined;
}

export function decideCancel(job: JobRow, request: Cancellation, now: Instant): OperatorDecision {
  const { force, reason, closure } = request;
  if (!canCancel(job)) return { result: getStatus(job) === 'cancelled' ? 'already' : 'finished' };
  const isRunning = job.status === 'running';
  if (isRunning && !force) return decideCancelRequest(job, request, now);
  // A child job is the only kind of job that can be retried after a cancellation, and that retry must not start before
  // the child's `startAt` time. But when the child began to wait for that time, the value was moved from `startAt` to
  // `wakeAt`, and the cancellation removes `wakeAt`. So we move the value back to `startAt`.
  const start = job.parent && waitsForStart(job) && { startAt: job.wakeAt };
  const set = { ...start, ...(closure && { closure }) };
  const cancellation = extendChange(end(job, { name: 'cancelled', data: { reason } }), { set });
  // If the job's steps have saved objects in S3, those may no longer be needed. The fields in `newOrphans` ask the
  // cleanup function to look for such unneeded objects.
  const orphans = listNeededKeys(job).length > 0 ? { set: newOrphans } : {};
  const change = extendChange(cancellation, isRunning ? takeFromWorker(job, now) : orphans);
  return buildDecision('changed', job, change, now);
}

/** Whether a job can be cancelled. A failed job can be, because cancelling it rules out a later retry. */
export function canCancel(job: JobRow): boolean {
  return !hasEnded(job) || (job.status === 'failed' && job.erasedAt === undefined);
}

function decideCancelRequest(
  job: JobRow,
  { reason, closure }: Cancellation,
  now: Instant,
): OperatorDecision {
  if (job.cancelRequestedAt !== undefined) return { result: 'already' };
  const set = closure ? { closure } : {};
  const change = extendChange(requestCancel(now, reason?.toWellFormed()), { set });
  return buildDecision('requested', job, change, now);
}

/**
 * Whether the job is waiting for its `startAt` time. A job in `job.sleep` also has the reason 'time', so we check for
 * generation 0, which means that the job has never run.
 */
export const waitsForStart = (job: JobRow): boolean =>
  job.reason === 'time' && job.generation === 0;

/**
 * Returns the change that takes a running job away from its worker. Raising the generation makes DynamoDB refuse all
 * further writes of that worker. The files that the worker has uploaded are left to the cleanup function.
 */
export function takeFromWorker(job: JobRow, now: Instant): JobChange {
  const attempts = addPastAttempt(job, stoppedByOperator, now);
  return { set: { attempts, ...newOrphans }, add: { generation: 1 } };
}
