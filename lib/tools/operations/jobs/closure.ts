// Says what the closing or the erasure of a tenant means for one of its jobs.

import type { Store } from '../../../core/ports/store.ts';
import { tenantJobName } from '../../../core/stored/names.ts';
import { canRunAgain, hasEnded, type JobRow } from '../../../jobs/row/job-row.ts';
import { readClosure, readClosures } from '../../../jobs/row/tenant-row.ts';
import { formatCount, pickVerb } from '../format.ts';
import { code, linkTenant, listParts, say, type Text } from '../text.ts';
import type { Offer } from './actions/requests.ts';

/** Returns a sentence if closing or erasing the job's tenant has already affected the job. */
export function describeClosure(job: JobRow): Text | undefined {
  if (job.closure === undefined || job.tenant === undefined) return undefined;
  const tenant = linkTenant(job.tenant);
  if (job.closure === 'erase')
    return say`The erasure of its tenant ${tenant} deletes the job, normally a day after the job has ended. The job can't be retried.`;
  if (job.status === 'cancelled') return say`Closing its tenant ${tenant} has cancelled the job.`;
  if (job.status !== 'running' || job.cancelRequestedAt === undefined) return undefined;
  return say`Closing its tenant ${tenant} has asked the job to stop, but it may still succeed.`;
}

/** Like {@link describeClosure}, for a cancelled job in a list. */
export function nameClosure({ closure }: JobRow): Text {
  if (closure === undefined) return [];
  return closure === 'close' ? say`Its tenant was closed` : say`Its tenant is being erased`;
}

/** If the job's tenant is not open, a retry is refused with `tenant-closed`. This returns the explanation. */
export async function explainRefusedRetry(store: Store, job: JobRow): Promise<Text | undefined> {
  if (job.tenant === undefined || (hasEnded(job) && !canRunAgain(job))) return undefined;
  const closure = await readClosure(store, job);
  if (closure === undefined) return undefined;
  const tenant = linkTenant(job.tenant);
  if (closure === 'erase')
    return say`The job can't be retried, because its tenant ${tenant} is being erased.`;
  return say`The job can't be retried while its tenant ${tenant} is closed. If the tenant has returned, first reopen it with ${code('tenants reopen')}.`;
}

/** Returns those of the jobs that an operator could retry if their tenants were open. */
export async function findClosedJobs(
  store: Store,
  jobs: readonly JobRow[],
): Promise<ReadonlySet<JobRow>> {
  const failing = jobs.filter((job) => job.status === 'failed' || job.reason === 'retry');
  const closures = await readClosures(store, failing);
  return new Set(failing.filter(({ tenant }) => closures.has(tenant)));
}

/** Says that a retry of many jobs leaves out the result of {@link findClosedJobs}. */
export function describeOmittedJobs(closed: ReadonlySet<JobRow>): Text | false {
  const tenants = [...new Set([...closed].flatMap(({ tenant }) => tenant ?? []))];
  if (tenants.length === 0) return false;
  return say`This leaves out ${formatCount(closed.size, 'job')} of the closed ${pickVerb(tenants.length, 'tenant', 'tenants')} ${listParts(tenants.map(linkTenant))}, because only an open tenant's jobs can be retried.`;
}

const retryKinds: readonly Offer['kind'][] = ['retry', 'retry-from', 'correct'];

export function omitRetries(offers: readonly Offer[], isTenantClosed: boolean): readonly Offer[] {
  return isTenantClosed ? offers.filter(({ kind }) => !retryKinds.includes(kind)) : offers;
}

/** A tenant's action pauses with `job.retryLater` while it waits for the tenant's jobs, which is no sign of trouble. */
export const isPausedAction = ({ name, reason, error }: JobRow): boolean =>
  name === tenantJobName && reason === 'retry' && error === undefined;

/** Returns why a job waits. A paused action counts as waiting for a time, so that it doesn't look like a failure. */
export const getShownReason = (job: JobRow): JobRow['reason'] =>
  isPausedAction(job) ? 'time' : job.reason;
