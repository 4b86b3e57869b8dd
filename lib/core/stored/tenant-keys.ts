// The keys of the rows and the index entries of tenants. They must never change (see names.ts).

import { sha256 } from '../ids.ts';
import type { RowKey } from './job-keys.ts';

/** Returns the hash that stands for a tenant in keys, so that a key never keeps the id of an erased tenant. */
export const hashTenant = (tenant: string): string => sha256(tenant).slice(0, 32);

/** Returns the partition key of a tenant's row. An IAM policy passes a pattern in place of the hash. */
export const tenantPartition = (hash: string): string => `tenant#${hash}`;

/** Returns the key of a tenant's row in the table `jobs`. Under another key, a closed tenant would seem open. */
export function tenantRowKey(tenant: string): RowKey {
  return { pk: tenantPartition(hashTenant(tenant)), sk: 'tenant' };
}

/** Returns a partition key of the index `tenant`. An erasure would miss the jobs that have another key. */
export function formatTenantKey(tenant: string, shard: number): string {
  return `${tenantPartition(hashTenant(tenant))}#${shard}`;
}

/** Returns the partition key of the bookmarks of one job type. An IAM policy passes a pattern in place of the hash. */
export const bookmarkPartition = (hash: string): string => `tenant-bookmark#${hash}`;

/**
 * Returns the key of a *bookmark*, which jobs/tenants/unassigned-jobs.ts explains. The key depends on the job types from
 * which a job can get its tenant, because a job that needed no tenant may need one once there is another such type.
 */
export function bookmarkKey(jobName: string, sources: readonly string[], shard: number): RowKey {
  const hash = sha256(JSON.stringify([jobName, sources.toSorted()])).slice(0, 32);
  return { pk: bookmarkPartition(hash), sk: `shard#${shard}` };
}
