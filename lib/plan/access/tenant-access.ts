/*
 * Builds the IAM statements for tenants. A *tenant row* says that a tenant is not open. Every function with a jobs client
 * may read these rows, but only the built-in job that closes, erases and reopens tenants may write them.
 */

import { listIndex, tables, tenantIndex, tenantJobName } from '../../core/stored/names.ts';
import { bookmarkPartition, tenantPartition } from '../../core/stored/tenant-keys.ts';
import {
  allJobRows,
  allowJobRows,
  anyHash,
  listJobRows,
  scheduleRows,
  tenantRows,
} from './job-access.ts';
import { allowIndexes, allowTable, type Statement } from './statements.ts';

/**
 * Allows `jobs.list` by tenant. The index's keys don't name a type of job, so we can't limit this to some jobs. But the
 * function learns little about other jobs, because an index entry holds hardly more than a job's id.
 */
export function allowTenantListing(hasTenants: boolean): Statement[] {
  return hasTenants ? [allowIndexes(tables.jobs, [tenantIndex])] : [];
}

/** Returns what the built-in job needs besides the permissions of any job's worker. It gets no other job's files. */
export function allowTenantActions(): Statement[] {
  // Each write to a tenant row shares a transaction with an update of the action's own row. As in `allowJobRows`, the
  // second condition keeps the job from deleting that row alone.
  const rows = [...listJobRows([{ name: tenantJobName }]), ...tenantRows];
  const conditions = {
    'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': rows },
    'ForAnyValue:StringLike': { 'dynamodb:LeadingKeys': tenantRows },
  };
  return [
    ...allowJobRows(allJobRows),
    { ...allowTable(tables.jobs, ['put', 'update', 'delete']), conditions },
    // An erasure removes the tenant's dynamic schedules, even those of a job that no longer has the setting.
    allowTable(tables.jobs, ['read', 'update'], scheduleRows),
    // An erasure looks for jobs and schedules that were stored without their tenant (jobs/tenants/unassigned-jobs.ts).
    allowIndexes(tables.jobs, [listIndex]),
    allowTable(tables.jobs, ['read', 'put'], [bookmarkPartition(anyHash)]),
  ];
}

/** Whether a statement covers tenant rows, bookmarks or the index `tenant`. The relay's role has none of these. */
export function concernsTenants({ resources, conditions }: Statement): boolean {
  const keys = conditions?.['ForAllValues:StringLike']?.['dynamodb:LeadingKeys'] ?? [];
  return (
    [tenantPartition(anyHash), bookmarkPartition(anyHash)].some((key) => keys.includes(key)) ||
    resources.some((resource) => resource.kind === 'index' && resource.index === tenantIndex.index)
  );
}
