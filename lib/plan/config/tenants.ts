// Adds the built-in job that closes and erases tenants to a config that needs it.

import { getDefinition, type JobDefinition } from '../../jobs/definition/job-definition.ts';
import type { Job } from '../../jobs/job.ts';
import { createTenantWorker } from '../../jobs/tenants/tenant-worker.ts';
import type { TenantSources } from '../../jobs/tenants/unassigned-jobs.ts';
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

/** Works out which types of jobs can have a tenant, and from which types they can get it. */
export function findTenantSources(jobs: readonly Job[]): TenantSources {
  const definitions = jobs.map(getDefinition);
  const families = definitions
    .filter(({ tenant }) => tenant !== undefined)
    .map((source) => ({ source: source.name, members: listHeirs(source, definitions) }));
  const entries = definitions.map((job) => {
    const sources = families.filter(({ members }) => members.has(job)).map(({ source }) => source);
    return [job.name, sources] as const;
  });
  return Object.fromEntries(entries.filter(([, sources]) => sources.length > 0));
}

/** Returns a job with the jobs that can inherit its tenant. A job can be the child of any job that has it in `uses`. */
function listHeirs(
  source: JobDefinition,
  jobs: readonly JobDefinition[],
): ReadonlySet<JobDefinition> {
  const heirs = new Set([source]);
  // The loop over a set also visits the entries that it adds.
  for (const { uses } of heirs)
    for (const job of jobs)
      if (!job.tenant && uses.some(({ kind, name }) => kind === 'job' && name === job.name))
        heirs.add(job);
  return heirs;
}
