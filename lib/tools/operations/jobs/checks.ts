import { fatal } from '../../../core/failures/failure.ts';
import { tenantJobName } from '../../../core/stored/names.ts';
import { getDefinition, type JobDefinition } from '../../../jobs/definition/job-definition.ts';
import type { Job } from '../../../jobs/job.ts';
import { prepareNotification } from '../../../jobs/steps/waits/notifications.ts';
import { checkRequest } from '../../../jobs/submit/job-request.ts';
import type { CatalogJob } from '../../../plan/catalog.ts';
import { createCatalogJob } from '../../../plan/config/describe-config.ts';
import { hasTenants as configHasTenants } from '../../../plan/config/tenants.ts';
import { hasTenants, selectJobNames } from '../catalog.ts';
import type { JobChecks, Source } from '../source.ts';

/**
 * Creates the functions that validate what an operator sends to a job from the web console or the command line: the
 * job's input, or a notification. They use the schemas in the user's job definitions.
 *
 * @param jobs - the jobs of the config that this process has loaded
 * @param source - the deployment or `lanekeeper dev` server that will run the jobs. Omit it if this process runs them
 */
export function createJobChecks(jobs: readonly Job[], source?: Source): JobChecks {
  return {
    async checkRequest(name, request) {
      const definition = findDefinition(jobs, name);
      if (source) requireSameSettings(source, jobs, definition);
      return checkRequest(definition, request);
    },
    checkNotification: async (name, request) =>
      prepareNotification(findDefinition(jobs, name), request),
  };
}

/**
 * Throws unless the config and the deployment agree on every job to which either gives the setting `tenant`.
 *
 * @throws Failure `job-unknown` or `config-differs`
 */
export function requireSameTenantJobs(jobs: readonly Job[], source: Source): void {
  requireTenantsInConfig(source, jobs);
  const local = jobs.map((job) => createCatalogJob(job));
  for (const { name, hasTenant } of [...source.catalog.jobs, ...local])
    if (hasTenant) requireSameSettings(source, jobs, findDefinition(jobs, name));
}

function findDefinition(jobs: readonly Job[], name: string): JobDefinition {
  if (name === tenantJobName)
    throw fatal(
      'job-unknown',
      `the job "${name}" is built in. Submit it on a tenant's page in the console, or with one of the commands that "lanekeeper tenants --help" lists`,
    );
  const job = jobs.find((each) => each.name === name);
  if (job !== undefined) return getDefinition(job);
  throw fatal(
    'job-unknown',
    `the config has no job "${name}", only ${JSON.stringify(jobs.map((each) => each.name))}. Add it to "jobs" there, or pass another --config`,
  );
}

/**
 * Throws unless the local config gives a job the same group, limit, debounce and tenant setting as the deployed code
 * does. A job gets them from the process that submits it. If the operator has loaded the config of another stage, the
 * job could therefore join a differently named group, and run without waiting for the earlier jobs of its real group.
 */
function requireSameSettings(
  source: Source,
  jobs: readonly Job[],
  definition: JobDefinition,
): void {
  const { catalog } = source;
  // The catalog describes the deployed jobs. If the deployment doesn't publish it, we have inferred it from environment
  // variables. The jobs' settings are then unknown, so we can only tell whether the deployment has tenants at all.
  if (catalog.isInferred) {
    requireTenantsInConfig(source, jobs);
    return;
  }
  const local = createCatalogJob(definition);
  const { place, advice } = describePlace(source);
  const deployed = catalog.jobs.find((job) => job.name === local.name);
  if (deployed === undefined)
    throw fatal(
      'job-unknown',
      `your config has the job "${local.name}", but ${place} has only ${JSON.stringify(selectJobNames(catalog))}. ${advice}`,
    );
  for (const format of [formatGroup, formatLimit, formatDebounce, formatTenant])
    if (format(local) !== format(deployed))
      throw fatal(
        'config-differs',
        `job "${local.name}" has ${format(local)} in your config, but ${format(deployed)} in ${place}. ${advice}`,
      );
}

function requireTenantsInConfig(source: Source, jobs: readonly Job[]): void {
  if (!hasTenants(source.catalog) || configHasTenants(jobs)) return;
  const { place, advice } = describePlace(source);
  throw fatal(
    'config-differs',
    `${place} has tenants, but no job in your config has the setting "tenant". ${advice}`,
  );
}

function describePlace({ kind, name }: Source) {
  const place = kind === 'dev' ? 'dev' : `the deployment "${name}"`;
  const advice = `You may have loaded the config of another stage. Use the same code, --config and variables as ${place}`;
  return { place, advice };
}

const formatTenant = ({ hasTenant }: CatalogJob) =>
  hasTenant ? 'the setting "tenant"' : 'no tenant';

const formatGroup = ({ group }: CatalogJob) => (group ? `the group "${group}"` : 'no group');

function formatLimit({ limit }: CatalogJob): string {
  if (!limit) return 'no limit';
  const rate = limit.interval ? `a start every ${limit.interval} ms` : 'no rate';
  return `the limit "${limit.name}" (concurrency ${limit.concurrency}, ${rate}, ${limit.hasKey ? 'a key' : 'no key'})`;
}

function formatDebounce({ debounce }: CatalogJob): string {
  if (!debounce) return 'no debounce';
  return `a debounce (quiet ${debounce.quiet} ms, maxWait ${debounce.maxWait} ms, ${debounce.hasVersion ? 'a version' : 'no version'})`;
}
