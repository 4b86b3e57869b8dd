import { fatal } from '../../../core/failures/failure.ts';
import { getDefinition } from '../../../jobs/definition/job-definition.ts';
import type { Job } from '../../../jobs/job.ts';
import { prepareNotification } from '../../../jobs/steps/waits/notifications.ts';
import { checkRequest } from '../../../jobs/submit/job-request.ts';
import type { CatalogJob } from '../../../plan/catalog.ts';
import { createCatalogJob } from '../../../plan/config/describe-config.ts';
import { selectJobNames } from '../catalog.ts';
import type { JobChecks, Source } from '../source.ts';

/**
 * Creates the functions that validate what an operator sends to a job from the web console or the command line: the
 * job's input, or a notification. They use the schemas in the user's job definitions.
 *
 * @param jobs - the jobs of the config that this process has loaded
 * @param source - the deployment or `lanekeeper dev` server that will run the jobs. Omit it if this process runs them
 */
export function createJobChecks(jobs: readonly Job[], source?: Source): JobChecks {
  function findDefinition(name: string) {
    const job = jobs.find((each) => each.name === name);
    if (job !== undefined) return getDefinition(job);
    throw fatal(
      'job-unknown',
      `the config has no job "${name}", only ${JSON.stringify(jobs.map((each) => each.name))}. Add it to "jobs" there, or pass another --config`,
    );
  }
  return {
    async checkRequest(name, request) {
      const definition = findDefinition(name);
      // The catalog describes the deployed jobs. If the deployment doesn't publish it, we have inferred it from
      // environment variables. The jobs' groups are then unknown, so we can't compare them.
      if (source && !source.catalog.isInferred)
        requireSameWaits(source, createCatalogJob(definition));
      return checkRequest(definition, request);
    },
    checkNotification: async (name, request) => prepareNotification(findDefinition(name), request),
  };
}

/**
 * Throws unless the local config gives a job the same group, limit and debounce as the deployed code does. A job gets
 * them from the process that submits it. If the operator has loaded the config of another stage, the job could therefore
 * join a differently named group, and run without waiting for the earlier jobs of its real group.
 */
function requireSameWaits({ kind, name, catalog }: Source, local: CatalogJob): void {
  const place = kind === 'dev' ? 'dev' : `the deployment "${name}"`;
  const advice = `You may have loaded the config of another stage. Use the same code, --config and variables as ${place}`;
  const deployed = catalog.jobs.find((job) => job.name === local.name);
  if (deployed === undefined)
    throw fatal(
      'job-unknown',
      `your config has the job "${local.name}", but ${place} has only ${JSON.stringify(selectJobNames(catalog))}. ${advice}`,
    );
  for (const format of [formatGroup, formatLimit, formatDebounce])
    if (format(local) !== format(deployed))
      throw fatal(
        'config-differs',
        `job "${local.name}" has ${format(local)} in your config, but ${format(deployed)} in ${place}. ${advice}`,
      );
}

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
