// Looks things up in the *catalog*, which lists a project's jobs and queues for the web console and the command line.

import { fatal } from '../../core/failures/failure.ts';
import { tenantJobName } from '../../core/stored/names.ts';
import type { Catalog, CatalogLimit } from '../../plan/catalog.ts';

/**
 * Returns `[name]` if a name is given, and otherwise the names of all jobs. We don't look the name up in the catalog,
 * so that an operator can still ask for a job that was removed from the config.
 */
export function selectJobNames({ jobs }: Catalog, name?: string): readonly string[] {
  return name === undefined ? jobs.map((job) => job.name) : [name];
}

/** Narrows a catalog to one job or queue. The result also includes that job's queue, or that queue's jobs. */
export function narrowCatalog(catalog: Catalog, name: string | undefined): Catalog {
  if (name === undefined) return catalog;
  const queues = catalog.queues.filter((queue) => [queue.name, ...queue.jobs].includes(name));
  const names = [name, ...(queues.find((queue) => queue.name === name)?.jobs ?? [])];
  return { jobs: catalog.jobs.filter((job) => names.includes(job.name)), queues };
}

/**
 * Returns whether a job was removed from the config. If an inferred catalog has no jobs at all, we can't tell and return
 * false, because the command line can also run without a catalog.
 */
export function isRemoved({ jobs, isInferred }: Catalog, jobName: string): boolean {
  return (jobs.length > 0 || !isInferred) && !jobs.some(({ name }) => name === jobName);
}

export function hasDynamicSchedules({ jobs }: Catalog): boolean {
  return jobs.some((job) => job.dynamicSchedules);
}

/** An inferred catalog may not have a job's settings, so we then assume that a deployed job runs its schedules. */
export function runsDynamicSchedules(catalog: Catalog, jobName: string): boolean {
  if (catalog.isInferred) return !isRemoved(catalog, jobName);
  return catalog.jobs.some((job) => job.name === jobName && job.dynamicSchedules);
}

export const isQueueOrConsumer = ({ kind }: { readonly kind: string }): boolean =>
  kind === 'queue' || kind === 'consumer';

export function hasPostgres({ queues }: Catalog): boolean {
  return queues.some(({ kind }) => kind === 'postgres');
}

/** We look for the built-in job, because an inferred catalog doesn't say which jobs have the setting `tenant`. */
export function hasTenants({ jobs }: Catalog): boolean {
  return jobs.some(({ name }) => name === tenantJobName);
}

/** @throws Failure `tenants-missing` */
export function requireTenants(catalog: Catalog): void {
  if (hasTenants(catalog)) return;
  throw fatal(
    'tenants-missing',
    'this project has no tenants, because none of its deployed jobs has the setting "tenant". To add it, see node_modules/lanekeeper/docs/guides/serve-many-tenants.md',
  );
}

export function listGroupNames({ jobs }: Catalog): readonly string[] {
  return [...new Set(jobs.flatMap(({ group }) => group ?? []))];
}

/** Lists each limit once, however many jobs share it. */
export function listLimits({ jobs }: Catalog): readonly CatalogLimit[] {
  const limits = jobs.flatMap(({ limit }) => limit ?? []);
  return [...new Map(limits.map((limit) => [limit.name, limit])).values()];
}
