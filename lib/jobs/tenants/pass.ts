/*
 * A *pass* visits each job of a closed tenant once, through the index `tenant`. It cancels the jobs that are unfinished
 * or block their group. For an erasure, it also *marks* each job, after which the cleanup function deletes the job.
 *
 * The order of the visits doesn't matter, because no worker runs a closed tenant's job (handler/check-tenant.ts).
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import { isFailure } from '../../core/failures/failure.ts';
import { sleepUntil } from '../../core/ports/clock.ts';
import type { Row } from '../../core/ports/store.ts';
import { parseJobId } from '../../core/stored/job-keys.ts';
import { shards, tables, tenantIndex } from '../../core/stored/names.ts';
import { formatTenantKey } from '../../core/stored/tenant-keys.ts';
import { addDuration, type Instant, milliseconds, multiply, seconds } from '../../core/time.ts';
import { decideCancel } from '../client/decide-cancel.ts';
import { findDueAfterReconcile, hasLeftovers, hasUnreconciledChange } from '../engine/due.ts';
import { type Decision, updateJob } from '../engine/engine.ts';
import { buildUpdate, type Transition } from '../engine/job-writes.ts';
import { unchangedConditions } from '../fencing.ts';
import { isActive, type JobRow } from '../row/job-row.ts';
import {
  type ActionProgress,
  closureReason,
  getClosure,
  type Pass,
  type TenantRow,
} from '../row/tenant-row.ts';
import { keepsNotifications } from '../steps/waits/waits.ts';
import type { ActionRun } from './action-run.ts';

/** A tenant's row while an action is under way. */
export type BusyTenant = TenantRow & { readonly action: ActionProgress };

/** How many entries we visit between two looks at the clock, and how many of them in parallel. */
const pageSize = 200;
const concurrency = 16;

/**
 * We change at most 200 jobs a second. Each cancellation gives the relay an event to publish, and the relay also has to
 * start the jobs of all other tenants.
 */
const timePerChange = milliseconds(5);

/** How often a pass saves its position, which is the most work that a crash makes it repeat. */
const saveInterval = seconds(10);

/** Continues the tenant's pass, or begins a new one. It returns early if the attempt must pause. */
export async function continuePass(run: ActionRun, row: BusyTenant): Promise<Pass> {
  const { clock } = run.engine;
  let savedAt = clock.now();
  let pass = row.action.pass ?? { startedAt: savedAt, shard: 0, found: 0, active: 0, cancelled: 0 };
  do {
    pass = await visitPage(run, row, pass);
    if (clock.now() < addDuration(savedAt, saveInterval) || isComplete(pass)) continue;
    await run.save(withPass(row, pass));
    savedAt = clock.now();
  } while (!isComplete(pass) && !run.mustPause());
  return pass;
}

export const isComplete = ({ shard }: Pass): boolean => shard === shards.length;

/** Returns the tenant's row with a pass's counts, and with its position if the pass is not complete. */
export function withPass(row: BusyTenant, pass: Pass): BusyTenant {
  const cancelled = Math.max(row.cancelled, pass.cancelled);
  if (!isComplete(pass)) return { ...row, cancelled, action: { ...row.action, pass } };
  const remaining = getClosure(row) === 'erase' ? pass.found : undefined;
  return { ...row, cancelled, remaining, action: { ...row.action, pass: undefined } };
}

/** Reads the next entries of one shard. The newest come first, so that a group's last jobs tend to be cancelled first. */
export function readEntries(
  { engine, tenant }: ActionRun,
  { shard, after }: Pick<Pass, 'shard' | 'after'>,
  limit: number,
): Promise<Row[]> {
  const pk = formatTenantKey(tenant, shard);
  const query = { index: tenantIndex.index, pk, descending: true, after, limit, pageSize: limit };
  return Array.fromAsync(engine.store.query(tables.jobs, query));
}

async function visitPage(run: ActionRun, row: BusyTenant, pass: Pass): Promise<Pass> {
  const { clock } = run.engine;
  const startedAt = clock.now();
  const entries = await readEntries(run, pass, pageSize);
  const visits: Visit[] = [];
  await forEachConcurrently(entries, concurrency, async (entry) => {
    visits.push(await visitEntry(run, row, entry));
  });
  const count = (fact: keyof Visit) => visits.filter((visit) => visit[fact]).length;
  await sleepUntil(clock, addDuration(startedAt, multiply(timePerChange, count('wasChanged'))));
  const last = entries[pageSize - 1];
  return {
    startedAt: pass.startedAt,
    shard: last ? pass.shard : pass.shard + 1,
    after: last && toPosition(last),
    found: pass.found + count('isFound'),
    active: pass.active + count('wasActive'),
    cancelled: pass.cancelled + count('isCancelled'),
  };
}

function toPosition({ pk, sk, tenantKey, incarnation }: Row): Pass['after'] {
  return { pk, sk, tenantKey, incarnation } as Pass['after'];
}

/** What a pass has learned about one job. */
type Visit = Readonly<
  Partial<Record<'isFound' | 'wasActive' | 'isCancelled' | 'wasChanged', boolean>>
>;

async function visitEntry(run: ActionRun, row: BusyTenant, entry: Row): Promise<Visit> {
  // The hourly passes of an erasure only count the marked jobs, so they don't need their rows.
  if (row.action.isQuiet && entry['closure'] === 'erase') return { isFound: true };
  try {
    return await updateJob(run.engine, parseJobId(entry), (job, now) =>
      // The index can lag, so the job may be deleted, and another tenant's job may have its key by now.
      job?.tenant === run.tenant ? decideVisit(job, row, now) : { result: {} },
    );
  } catch (error) {
    // No worker can run a damaged job, so it doesn't keep the tenant from closing. But an erasure has to name it.
    if (isFailure(error, 'row-malformed')) return { isFound: true };
    throw error;
  }
}

function decideVisit(job: JobRow, row: TenantRow, now: Instant): Decision<Visit> {
  const transition = chooseTransition(job, row, now);
  const { status, closure, changedAt } = transition?.job ?? job;
  const result = {
    isFound: true,
    wasActive: isActive(job),
    isCancelled: status === 'cancelled' && closure !== undefined && changedAt >= row.closedAt,
    wasChanged: transition !== undefined,
  };
  return transition ? { result, transition } : { result };
}

function chooseTransition(job: JobRow, row: TenantRow, now: Instant): Transition | undefined {
  const closure = getClosure(row);
  // As `jobs.erase` does, we cancel a failed job that has unread notifications, so that a consumer can deal with them.
  if (isActive(job) || (closure === 'erase' && keepsNotifications(job)))
    return decideCancel(job, { force: false, reason: closureReason, closure }, now).transition;
  return closure === 'erase' && job.closure !== 'erase' ? buildMark(job, now) : undefined;
}

/**
 * Marks a job that has ended. The write keeps `changedAt`, from which the day until the deletion counts. It raises the
 * version, because otherwise:
 * 1. The relay reads the job, which has no retention.
 * 2. We mark the job, and make it due for the cleanup function.
 * 3. The relay records that nothing is due for the job, which is then never deleted.
 */
function buildMark(job: JobRow, now: Instant): Transition {
  const marked = { ...job, closure: 'erase', version: job.version + 1 } as const;
  // A job with pending work keeps its due time. Whoever does that work then makes the job due for its deletion.
  const hasPendingWork = hasUnreconciledChange(job) || hasLeftovers(job);
  const due = hasPendingWork ? {} : findDueAfterReconcile(marked, { now, retention: undefined });
  const update = buildUpdate(job, { closure: 'erase', ...due }, unchangedConditions(job));
  return { job: marked, writes: [{ ...update, add: { version: 1 } }] };
}
