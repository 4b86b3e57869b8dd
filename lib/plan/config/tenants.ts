// Adds the built-in job that closes and erases tenants to a config that needs it.

import { getDefinition } from '../../jobs/definition/job-definition.ts';
import { findTenantSources } from '../../jobs/definition/tenant-sources.ts';
import type { Job } from '../../jobs/job.ts';
import { createTenantWorker } from '../../jobs/tenants/tenant-worker.ts';
import type { Definitions } from './config.ts';

/** Whether one of these jobs has the setting `tenant`. */
export const hasTenants = (jobs: readonly Job[]): boolean =>
  jobs.some((job) => getDefinition(job).tenant !== undefined);

/** Returns a config with the built-in job if it has tenants. Call this once, after `checkConfig`. */
export function addTenantWorker<Config extends Definitions>(config: Config): Config {
  const { jobs = [] } = config;
  if (!hasTenants(jobs)) return config;
  return { ...config, jobs: [...jobs, createTenantWorker(findTenantSources(jobs))] };
}
