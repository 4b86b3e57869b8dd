/*
 * What a pass (pass.ts) does to one job of a closed tenant. It cancels a job that is unfinished or blocks its group. For
 * an erasure, it also *marks* the job, after which the cleanup function deletes it. An erasure removes a dynamic
 * schedule immediately.
 */

import { isFailure } from '../../core/failures/failure.ts';
import type { Row } from '../../core/ports/store.ts';
import { parseJobId } from '../../core/stored/job-keys.ts';
import { isDynamicScheduleRow, parseScheduleRowId } from '../../core/stored/schedule-keys.ts';
import type { Instant } from '../../core/time.ts';
import { listNeededKeys } from '../candidates.ts';
import { decideCancel } from '../client/decide-cancel.ts';
import {
  findDueAfterChange,
  findDueAfterReconcile,
  hasLeftovers,
  hasUnreconciledChange,
} from '../engine/due.ts';
import { type Decision, updateJob } from '../engine/engine.ts';
import { buildUpdate, type Transition } from '../engine/job-writes.ts';
import { unchangedConditions } from '../fencing.ts';
import { awaitsOperator, type ChangedFields, isActive, type JobRow } from '../row/job-row.ts';
import { listStepsWithAwaitedChildren } from '../row/records.ts';
import { type BusyTenant, closureReason, getClosure } from '../row/tenant-row.ts';
import { type DynamicRow, removeSchedule } from '../schedules/dynamic-row.ts';
import { keepsNotifications } from '../steps/waits/waits.ts';
import { newOrphans } from '../transitions.ts';
import type { ActionRun } from './action-run.ts';

/** What a pass has learned about one job. */
export interface Visit {
  readonly isFound?: boolean;
  /** Whether the job was unfinished, blocked its group, or has yet to be taken from a parent that waits for us. */
  readonly wasActive?: boolean;
  /** Whether closing the tenant has cancelled the job, in this visit or earlier. */
  readonly isCancelled?: boolean;
  /** Whether this visit has written to the job, and whether that write was a cancellation. */
  readonly wasChanged?: boolean;
  readonly wasCancellation?: boolean;
}

export async function visitEntry(run: ActionRun, row: BusyTenant, entry: Row): Promise<Visit> {
  if (isDynamicScheduleRow(entry)) return visitSchedule(run, row, entry);
  // The hourly passes of an erasure only count the marked jobs, so they don't need their rows.
  if (row.action.isQuiet && entry['closure'] === 'erase') return { isFound: true };
  try {
    return await updateJob(run.engine, parseJobId(entry), (job, now) =>
      // The index can lag, so the job may be deleted, and another tenant's job may have its key by now.
      job?.tenant === run.tenant ? decideVisit(run, job, row, now) : { result: {} },
    );
  } catch (error) {
    // No worker can run a damaged job, so it doesn't keep the tenant from closing. But an erasure has to name it.
    if (isFailure(error, 'row-malformed')) return { isFound: true };
    throw error;
  }
}

/** A closed tenant keeps its schedules, whose runs are skipped. */
async function visitSchedule(run: ActionRun, row: BusyTenant, entry: Row): Promise<Visit> {
  if (getClosure(row) === 'close') return {};
  // The index can lag, so the schedule may have been saved for another tenant by now.
  const isOfTenant = (schedule?: DynamicRow) => schedule?.tenant === run.tenant;
  await removeSchedule(run.engine, parseScheduleRowId(entry), isOfTenant);
  return { wasChanged: true };
}

function decideVisit(run: ActionRun, job: JobRow, row: BusyTenant, now: Instant): Decision<Visit> {
  const transition = chooseTransition(run, job, row, now);
  const visited = transition?.job ?? job;
  const { status, closure, changedAt } = visited;
  const result = {
    isFound: true,
    wasActive: isActive(job) || (getClosure(row) === 'erase' && run.isSiblingOf(visited)),
    isCancelled: status === 'cancelled' && closure !== undefined && changedAt >= row.closedAt,
    wasChanged: transition !== undefined,
    wasCancellation: transition !== undefined && (isActive(job) || status !== job.status),
  };
  return transition ? { result, transition } : { result };
}

function chooseTransition(
  run: ActionRun,
  job: JobRow,
  row: BusyTenant,
  now: Instant,
): Transition | undefined {
  const closure = getClosure(row);
  if (isActive(job) || (closure === 'erase' && mayNeedCompensation(job)))
    return decideCancel(job, { force: false, reason: closureReason, closure }, now).transition;
  if (closure === 'close') return undefined;
  // The cleanup function keeps a child while its parent is unfinished. If that parent waits for this erasure, neither
  // could ever end, so we take the child from its parent. The files that a retry would have needed become orphans.
  if (run.isSiblingOf(job) && !hasPendingWork(job))
    return buildMark(
      job,
      { parent: undefined, ...(listNeededKeys(job).length > 0 && newOrphans) },
      now,
    );
  // Children from before the setting `tenant` get their tenant from their parent. So we keep a parent until the tenant
  // is quiet, after which the erasure looks for such children before each pass.
  const mustWait = !row.action.isQuiet && listStepsWithAwaitedChildren(job).length > 0;
  return job.closure === 'erase' || mustWait ? undefined : buildMark(job, {}, now);
}

/**
 * Whether to cancel a failed job before it is deleted, so that a consumer can undo its work, such as a charge. A failed
 * child is left to its parent, which may have undone that work itself, unless the child has unread notifications.
 */
function mayNeedCompensation(job: JobRow): boolean {
  return job.parent === undefined ? awaitsOperator(job) : keepsNotifications(job);
}

const hasPendingWork = (job: JobRow): boolean => hasUnreconciledChange(job) || hasLeftovers(job);

/**
 * Marks a job that has ended. The write keeps `changedAt`, from which the day until the deletion counts. It raises the
 * version, because otherwise:
 * 1. The relay reads the job, which has no retention.
 * 2. We mark the job, and make it due for the cleanup function.
 * 3. The relay records that nothing is due for the job, which is then never deleted.
 */
function buildMark(job: JobRow, changes: ChangedFields, now: Instant): Transition {
  const fields = { ...changes, closure: 'erase' } as const;
  const marked = { ...job, ...fields, version: job.version + 1 } as JobRow;
  // A job with pending work goes to the relay again, which then makes it due for its deletion. We can't just keep its
  // due time, because the relay may have done that work since we read the job, and removed the time without a new version.
  const due = hasPendingWork(job)
    ? { ...findDueAfterChange(marked, now), ttl: undefined }
    : findDueAfterReconcile(marked, { now, retention: undefined });
  const update = buildUpdate(job, { ...fields, ...due }, unchangedConditions(job));
  return { job: marked, writes: [{ ...update, add: { version: 1 } }] };
}
