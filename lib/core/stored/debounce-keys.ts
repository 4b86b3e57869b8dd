// The key of a *debounce row*, which jobs/debounce/debounce-row.ts explains. It must never change (see names.ts).

import { sha256 } from '../ids.ts';
import { formatJobId, jobPartition, type RowKey } from './job-keys.ts';

/** Returns the hash that stands for a debounce key in one group. With another formula, a key would lose its version. */
export function hashDebounceKey(groupId: string, key: string): string {
  return sha256(JSON.stringify([groupId, key])).slice(0, 32);
}

/**
 * Returns the key of a debounce row in the table `jobs`. Its partition key has the same form as a job's, so every IAM
 * policy that covers the jobs with this name also covers their debounce rows.
 *
 * @param tenantHash - selects the row of a tenant that found the key's first row taken by another tenant
 */
export function debounceRowKey(jobName: string, hash: string, tenantHash?: string): RowKey {
  const sk = tenantHash === undefined ? 'debounce' : `debounce#${tenantHash}`;
  return { pk: jobPartition(formatJobId(jobName, hash)), sk };
}
