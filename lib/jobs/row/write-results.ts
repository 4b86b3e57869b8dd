import type { CommitResult, Row } from '../../core/ports/store.ts';
import { type JobRow, parseJobRow, type RunningJob } from './job-row.ts';

/** The result of a write by which an attempt changes its job. */
export type WriteResult =
  /**
   * The write succeeded, now or in an earlier send whose response was lost. `job` is the new row, except after a
   * transaction: DynamoDB then returns no row, so `job` is the old one.
   */
  | { readonly kind: 'committed'; readonly job: JobRow }
  /** The attempt still owns the job, but an operator may have changed the row. Decide again from this row. */
  | { readonly kind: 'row-changed'; readonly job: RunningJob }
  | Superseded
  /** Nothing was written, because a newer deployment changed the row. This one can't read it. */
  | { readonly kind: 'newer-schema' }
  /** Nothing was written, because the condition of one of the user's own `writes` failed. */
  | { readonly kind: 'user-write-refused'; readonly index: number }
  /** DynamoDB did not respond, so the write may have succeeded or not. */
  | { readonly kind: 'unconfirmed' };

/** The attempt no longer owns the job. Nothing was written. */
export interface Superseded {
  readonly kind: 'superseded';
  /** `attempt-ended`: the attempt's lease has expired, or an operator has retried the job with `force`. */
  readonly cause: 'attempt-ended' | 'cancelled' | 'deleted';
  /** The job's generation now. */
  readonly currentGeneration: number;
}

/**
 * Explains DynamoDB's response to a write of an attempt. The write to the job's row must be the first of its
 * transaction.
 *
 * @param job - the row from which the write was built
 * @param newStatus - the status that the write gives to the job
 */
export function interpretCommit(
  job: RunningJob,
  newStatus: JobRow['status'],
  commit: CommitResult,
): WriteResult {
  if (commit.kind === 'unconfirmed') return commit;
  if (commit.kind === 'refused' && commit.index > 0)
    return { kind: 'user-write-refused', index: commit.index - 1 };
  if (commit.kind === 'refused') return interpretRow(job, newStatus, commit.row);
  return { kind: 'committed', job: (commit.row && parseJobRow(commit.row)) ?? job };
}

/** Explains a row that refused a write of an attempt, or that the attempt has read. */
export function interpretRow(
  job: RunningJob,
  newStatus: JobRow['status'],
  row: Row | undefined,
): WriteResult {
  const current = row && parseJobRow(row);
  return row && !current ? { kind: 'newer-schema' } : compareOwners(job, newStatus, current);
}

function compareOwners(
  job: RunningJob,
  newStatus: JobRow['status'],
  current: JobRow | undefined,
): WriteResult {
  if (current?.incarnation !== job.incarnation) {
    const currentGeneration = current?.generation ?? job.generation;
    return { kind: 'superseded', cause: 'deleted', currentGeneration };
  }
  if (current.generation === job.generation && current.attemptId === job.attemptId) {
    if (current.status === 'running') return { kind: 'row-changed', job: current };
    // An earlier send of this write succeeded. If it made the job wait, the job may have been woken or cancelled since.
    // Or it is a progress note that came after the end of its own attempt, which is obsolete and counts as written.
    if ([current.status, 'waiting', 'running'].includes(newStatus))
      return { kind: 'committed', job: current };
  }
  const cause = current.status === 'cancelled' ? 'cancelled' : 'attempt-ended';
  return { kind: 'superseded', cause, currentGeneration: current.generation };
}
