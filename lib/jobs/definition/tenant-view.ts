/** The state of a tenant, as `jobs.getTenant` returns it. */
export interface TenantView {
  /**
   * Only an `open` tenant's jobs can be submitted or started. A tenant that has never been closed is `open`, even if it
   * has no jobs.
   *
   * - `closing`: the tenant's unfinished jobs are being cancelled, and some may still be running.
   * - `closed`: none of its jobs is unfinished any more.
   * - `erasing`: the tenant is closed, and its jobs are being deleted.
   * - `erased`: all its jobs are deleted.
   */
  readonly status: 'open' | 'closing' | 'closed' | 'erasing' | 'erased';
  /** Roughly how many jobs were cancelled because the tenant was closed. It is 0 for an open tenant. */
  readonly cancelled: number;
  /**
   * How many of the tenant's jobs were not yet deleted at the erasure's last count, which it repeats every hour. It is
   * `undefined` until an erasure has counted them.
   */
  readonly remaining: number | undefined;
}
