import { formatCollectionName } from '../../core/stored/schedule-keys.ts';
import type { Job } from '../job.ts';
import { getDefinition, type JobDefinition } from './job-definition.ts';

/**
 * Has an entry for each type of job that can have a tenant. The entry lists the types with the setting `tenant` from
 * which such a job can get its tenant: its own type, or else the types of its possible ancestors. If a type's
 * dynamic schedules have a tenant, they have an entry too, under their collection name.
 */
export type TenantSources = Readonly<Record<string, readonly string[]>>;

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
  const ofSchedules = definitions
    .filter(({ tenant, dynamicSchedules }) => tenant && dynamicSchedules)
    .map(({ name }) => [formatCollectionName(name), [name]] as const);
  return Object.fromEntries([
    ...entries.filter(([, sources]) => sources.length > 0),
    ...ofSchedules,
  ]);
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
