/*
 * The code of the built-in job that closes, erases and reopens a tenant. Its group keeps a tenant's actions in order.
 *
 * 1. The action writes the tenant's row. From then on, submissions are refused and workers start none of its jobs.
 * 2. It repeats passes over the tenant's jobs (pass.ts) until the tenant is *quiet*, which means that a pass has found
 *    nothing to cancel. That completes `close`.
 * 3. `erase` then makes a pass every hour, until the cleanup function has deleted all the jobs that the passes marked.
 *
 * The job saves no steps. Each attempt continues from the progress in the tenant's row.
 */

import type { RetryLaterAnswer } from '../../batch/answers.ts';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { isJobRow, parseJobId } from '../../core/stored/job-keys.ts';
import { shards, tenantJobName } from '../../core/stored/names.ts';
import {
  add,
  addDuration,
  days,
  elapsed,
  hours,
  max,
  min,
  minutes,
  seconds,
} from '../../core/time.ts';
import type { DefinedJob } from '../declare-job.ts';
import { defineJob } from '../define-job.ts';
import type { Attempt } from '../definition/attempt-api.ts';
import type { TenantSources } from '../definition/tenant-sources.ts';
import { getInternals } from '../handler/attempt-internals.ts';
import { type BusyTenant, type Closure, readTenantRow, type TenantRow } from '../row/tenant-row.ts';
import { ActionRun } from './action-run.ts';
import { notErased } from './not-erased.ts';
import { continuePass, isComplete, readEntries, withPass } from './pass.ts';
import { type TenantActionInput, type TenantActionOutput, tenantAction } from './tenant-action.ts';
import { findUnassignedJobs, longestIndexLag } from './unassigned-jobs.ts';

/** A submission that has just found the tenant open may still arrive, so only a pass after this time counts as quiet. */
const shortestClosing = minutes(1);

/**
 * Only a pass after this time can end an erasure, because the index may hide a job until then. The two further hours let
 * the cleanup function delete the large inputs of duplicate submissions, which are due a day after their upload.
 */
const shortestErasure = add(longestIndexLag, hours(2));
const longestErasure = days(3);

/** How often an erasure counts the remaining jobs, which is also the longest pause between two passes. */
export const countInterval = hours(1);

/** How many jobs an error names. */
const maxNamedJobs = 5;

type ActionJob = Pick<Attempt<TenantActionInput>, 'input' | 'retryLater'>;
type Answer = TenantActionOutput | RetryLaterAnswer;

/** Creates the job for a config, whose types of jobs `sources` describes. */
export function createTenantWorker(sources: TenantSources): DefinedJob {
  return defineJob(tenantAction, {
    // A webhook can be delivered again for weeks, and must not close a tenant that has returned since.
    retention: days(36),
    run: (job): Promise<Answer> => runAction(job, sources),
  });
}

async function runAction(job: ActionJob, sources: TenantSources): Promise<Answer> {
  const { tenant, action } = job.input;
  const run = new ActionRun(getInternals(job), tenant);
  const stored = await readTenantRow(run.engine.store, tenant);
  if (action === 'erase') return erase(job, run, await begin(run, stored, 'erase'), sources);

  // `reopen` finishes the closing too if an operator has cancelled the last action halfway. Otherwise a group that has
  // lost some of its jobs would run the others.
  const isHalfway = stored?.status === 'closing' || stored?.status === 'erasing';
  let row = stored;
  // Closing a closed tenant again cancels the jobs to which `lanekeeper reindex` has given their tenant since.
  if (isHalfway || (action === 'close' && stored?.status !== 'erased')) {
    const closing = await quieten(run, await begin(run, stored, 'close'));
    if (!closing.action.isQuiet) return continueLater(job, run, closing);
    row = { ...closing, status: 'closed', action: undefined };
  }
  if (action === 'reopen') row = undefined;
  await run.save(row);
  return { cancelled: row?.cancelled ?? 0, notErased: [] };
}

/** Writes the tenant's row, unless an earlier attempt of this action has done that. */
async function begin(
  run: ActionRun,
  stored: TenantRow | undefined,
  closure: Closure,
): Promise<BusyTenant> {
  if (stored?.action?.incarnation === run.incarnation) return stored as BusyTenant;
  const now = run.engine.clock.now();
  const row = {
    status: closure === 'erase' ? 'erasing' : 'closing',
    closedAt: stored?.closedAt ?? now,
    cancelled: stored?.cancelled ?? 0,
    action: { incarnation: run.incarnation, startedAt: now },
  } as const;
  await run.save(row);
  return row;
}

/** Works on a pass unless the tenant is quiet already, and returns the row with the new progress, without saving it. */
async function quieten(run: ActionRun, row: BusyTenant): Promise<BusyTenant> {
  if (row.action.isQuiet) return row;
  const pass = await continuePass(run, row);
  const next = withPass(row, pass);
  const isLateEnough = pass.startedAt >= addDuration(row.closedAt, shortestClosing);
  const isQuiet = isComplete(pass) && pass.active === 0 && isLateEnough;
  return isQuiet ? { ...next, action: { ...next.action, isQuiet } } : next;
}

/** Saves the progress, and ends the attempt. The pauses between passes double, because a job may run for hours. */
async function continueLater(job: ActionJob, run: ActionRun, row: BusyTenant): Promise<Answer> {
  await run.save(row);
  const { startedAt, pass } = row.action;
  const pause = min(
    max(elapsed(startedAt, run.engine.clock.now()), shortestClosing),
    countInterval,
  );
  return job.retryLater({ after: pass ? seconds(1) : pause });
}

async function erase(
  job: ActionJob,
  run: ActionRun,
  stored: BusyTenant,
  sources: TenantSources,
): Promise<Answer> {
  // An earlier attempt has finished the erasure, and crashed before it could end the job.
  if (stored.status === 'erased') return { cancelled: stored.cancelled, notErased };
  const row = await quieten(run, stored);
  const isBetweenPasses = row.action.pass === undefined;
  if (!row.action.isQuiet) {
    if (isBetweenPasses) await failIfOverdue(run, row);
    return continueLater(job, run, row);
  }
  if (row !== stored) await run.save(row);

  const search = isBetweenPasses ? await findUnassignedJobs(run, sources) : undefined;
  if (search?.kind === 'found') throw await giveUp(run, row, describeUnassigned(search.ids));
  if (search?.kind === 'paused') return job.retryLater({ after: seconds(1) });
  return countRemainingJobs(job, run, row);
}

/** Works on an hourly pass, and ends the erasure if that pass finds no job. */
async function countRemainingJobs(
  job: ActionJob,
  run: ActionRun,
  row: BusyTenant,
): Promise<Answer> {
  const pass = await continuePass(run, row);
  const counted = withPass(row, pass);
  if (!isComplete(pass)) return continueLater(job, run, counted);

  if (pass.found === 0 && pass.startedAt >= addDuration(row.action.startedAt, shortestErasure)) {
    await run.save({ ...counted, status: 'erased' });
    return { cancelled: counted.cancelled, notErased };
  }
  await failIfOverdue(run, counted);
  await run.save(counted);
  return job.retryLater({ after: countInterval });
}

async function failIfOverdue(run: ActionRun, row: BusyTenant): Promise<void> {
  if (run.engine.clock.now() < addDuration(row.action.startedAt, longestErasure)) return;
  const pages = shards.map((shard) => readEntries(run, { shard }, maxNamedJobs));
  const ids = (await Promise.all(pages)).flat().filter(isJobRow).map(parseJobId);
  if (ids.length === 0) return;
  throw await giveUp(
    run,
    row,
    `${row.remaining} of the tenant's jobs remain after three days, such as ${nameJobs(ids)}. A job is kept while it is running, while its event can't be published, and while its parent is unfinished or can be retried. Find the cause with "lanekeeper jobs show ID", and remove it.`,
  );
}

function describeUnassigned(ids: readonly string[]): string {
  return `some jobs or schedules were stored without a tenant, such as ${nameJobs(ids)}, and may belong to this one. Deploy the setting "tenant" to all code that creates them, and run "lanekeeper reindex", which gives them their tenants.`;
}

const nameJobs = (ids: readonly string[]): string => ids.slice(0, maxNamedJobs).join(', ');

/** Returns the error with which an erasure fails. We forget its progress, so that a retry begins a new erasure. */
async function giveUp(run: ActionRun, row: BusyTenant, problem: string): Promise<Failure> {
  await run.save({ ...row, action: undefined });
  return fatal(
    'tenant-not-erased',
    `${problem} Then retry this ${tenantJobName} job. The tenant stays closed until then`,
  );
}
