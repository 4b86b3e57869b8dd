/*
 * Finds the debounce row with which a new job has to be compared (see debounce-row.ts).
 *
 * Two tenants can use the same debounce key, and must not supersede each other's jobs. But we can't simply put the tenant
 * into every row's key, because adding the setting `tenant` to a job would then forget the versions of all its keys. So
 * the *first row* of a key stays with the tenant that uses it, and only further tenants get rows of their own.
 */

import type { Store, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { tables } from '../../core/stored/names.ts';
import { hashTenant } from '../../core/stored/tenant-keys.ts';
import { rowIsAbsent } from '../fencing.ts';
import type { TenantFields } from '../row/tenant-row.ts';
import {
  type DebouncedJob,
  type DebounceRow,
  getRowKey,
  newestRankIs,
  type RowOwner,
  readDebounceRow,
  readJobOfKey,
} from './debounce-row.ts';

export interface FoundRow<Job> {
  /** The job, whose `debounce` now selects this row. */
  readonly job: Job;
  readonly row: DebounceRow | undefined;
  /** The job that the row names. */
  readonly newest: DebouncedJob | undefined;
  /** The checks that a write to the row needs, so that two processes can't choose different rows for one tenant. */
  readonly checks: readonly StoreWrite[];
}

export async function findDebounceRow<Job extends RowOwner & TenantFields>(
  store: Store,
  job: Job,
): Promise<FoundRow<Job>> {
  const first = await readRow(store, job);
  const owner = first.newest?.tenant;
  if (job.tenant === undefined || owner === job.tenant) return first;

  const debounce = { ...job.debounce, tenantHash: hashTenant(job.tenant) };
  const own = await readRow(store, { ...job, debounce });
  if (own.row) return own;
  if (first.row && owner !== undefined)
    return { ...own, checks: [buildCheck(first.job, newestRankIs(first.row.rank))] };
  // The first row is free, or names a job from before the setting `tenant`, whose version must still count.
  return { ...first, checks: [buildCheck(own.job, rowIsAbsent)] };
}

async function readRow<Job extends RowOwner>(store: Store, job: Job): Promise<FoundRow<Job>> {
  const row = await readDebounceRow(store, job);
  return { job, row, newest: row && (await readJobOfKey(store, job, row.key)), checks: [] };
}

function buildCheck(job: RowOwner, condition: StoreCondition): StoreWrite {
  return { table: tables.jobs, key: getRowKey(job), when: [condition], kind: 'check' };
}
