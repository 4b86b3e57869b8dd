/*
 * A *tenant* is one of the user's customers, to whom a job belongs. This file has the fields that tie a job to its
 * tenant, and the *tenant row*, which exists only while a tenant is not open. Only the built-in job in
 * tenants/tenant-worker.ts writes that row. Submissions and workers read it, so that a closed tenant gets no more work.
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import { permanent } from '../../core/failures/failure.ts';
import type { Store } from '../../core/ports/store.ts';
import { getShard } from '../../core/stored/index-keys.ts';
import { tables } from '../../core/stored/names.ts';
import { formatTenantKey, tenantRowKey } from '../../core/stored/tenant-keys.ts';
import type { Instant } from '../../core/time.ts';

/** What has happened to a tenant that is not open. A job's row has it once closing or erasing has affected the job. */
export type Closure = 'close' | 'erase';

/** The fields of a job's row that concern its tenant. */
export interface TenantFields {
  readonly tenant?: string | undefined;
  /** The partition key of the index `tenant`. */
  readonly tenantKey?: string;
  /**
   * `close` means that closing the tenant has cancelled the job, or has asked it to stop. `erase` means that the job
   * never runs again, and is deleted a day after it has ended, whatever its retention is.
   */
  readonly closure?: Closure | undefined;
}

export interface TenantRow {
  readonly status: 'closing' | 'closed' | 'erasing' | 'erased';
  /** When the tenant stopped being open. */
  readonly closedAt: Instant;
  /** How many jobs closing has cancelled, and how many jobs an erasure has yet to delete, as last counted. */
  readonly cancelled: number;
  readonly remaining?: number | undefined;
  /** The progress of the action that is under way, or of the erasure that has succeeded. */
  readonly action?: ActionProgress | undefined;
}

/** A tenant's row while an action is under way. */
export type BusyTenant = TenantRow & { readonly action: ActionProgress };

interface ActionProgress {
  /** The incarnation of the action's job, which tells this action from an earlier one that was cancelled. */
  readonly incarnation: string;
  /** When the action began, or when an operator retried it. */
  readonly startedAt: Instant;
  /** Set once a pass has found that no job of the tenant is unfinished or blocks its group. */
  readonly isQuiet?: true | undefined;
  /** The pass that an attempt has left unfinished. */
  readonly pass?: Pass | undefined;
}

/** A *pass* visits each of a tenant's entries in the index `tenant` once. These are its position and its counts so far. */
export type Pass = {
  readonly startedAt: Instant;
  readonly shard: number;
  /** The keys of the last visited entry of the shard. */
  readonly after?: Readonly<Record<'pk' | 'sk' | 'tenantKey' | 'incarnation', string>> | undefined;
  /** All jobs, those that were unfinished or blocked their group, and those that closing has cancelled. */
  readonly found: number;
  readonly active: number;
  readonly cancelled: number;
};

/** The reason in the `cancelled` event of a job whose tenant was closed. */
export const closureReason = 'its tenant was closed';

/** How many tenant rows we read in parallel for one list of jobs. */
const concurrentReads = 25;

/** Returns the fields that put a job into its tenant's part of the index `tenant`. */
export function buildTenantFields(id: string, tenant: string | undefined): TenantFields {
  return tenant === undefined ? {} : { tenant, tenantKey: formatTenantKey(tenant, getShard(id)) };
}

/** Returns `undefined` if the tenant is open. */
export async function readTenantRow(store: Store, tenant: string): Promise<TenantRow | undefined> {
  return (await store.read(tables.jobs, tenantRowKey(tenant))) as TenantRow | undefined;
}

export const getClosure = ({ status }: TenantRow): Closure =>
  status === 'closing' || status === 'closed' ? 'close' : 'erase';

/** Returns the closure of each tenant of these jobs that is not open. Jobs without a tenant cost no request. */
export async function readClosures(
  store: Store,
  jobs: readonly TenantFields[],
): Promise<ReadonlyMap<string | undefined, Closure>> {
  const tenants = new Set(jobs.flatMap(({ tenant }) => tenant ?? []));
  const closures = new Map<string, Closure>();
  await forEachConcurrently(tenants, Math.min(tenants.size, concurrentReads), async (tenant) => {
    const row = await readTenantRow(store, tenant);
    if (row) closures.set(tenant, getClosure(row));
  });
  return closures;
}

/** Returns `undefined` if the job has no tenant, or if its tenant is open. */
export async function readClosure(store: Store, job: TenantFields): Promise<Closure | undefined> {
  return (await readClosures(store, [job])).get(job.tenant);
}

/** @throws Failure `tenant-closed` unless the tenants of all these jobs are open */
export async function requireOpenTenants(
  store: Store,
  jobs: readonly TenantFields[],
): Promise<void> {
  const closures = await readClosures(store, jobs);
  const [tenant] = closures.keys();
  if (tenant === undefined) return;
  const hasOpenTenants = jobs.some((job) => job.tenant !== undefined && !closures.has(job.tenant));
  throw permanent(
    'tenant-closed',
    `tenant ${JSON.stringify(tenant)} is closed, so this call has saved nothing. Check jobs.getTenant first, and drop the work of a tenant that isn't open. A queue can instead drop such messages with its setting "tenant". If the tenant has returned, reopen it, and repeat the call once it is open`,
    { facts: hasOpenTenants ? { tenant, hasOpenTenants } : { tenant } },
  );
}
