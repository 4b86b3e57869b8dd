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
 * Creates the checks of a source, in a process that has loaded these jobs.
 *
 * @param source - where the jobs will run, unless that is this process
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
      if (source && !source.catalog.isInferred)
        requireSameGroupAndLimit(source, createCatalogJob(definition));
      return checkRequest(definition, request);
    },
    checkNotification: async (name, request) => prepareNotification(findDefinition(name), request),
  };
}

/** The submitter decides a job's group and limit. With the config of another stage, a job could overtake its group. */
function requireSameGroupAndLimit({ kind, name, catalog }: Source, local: CatalogJob): void {
  const place = kind === 'dev' ? 'dev' : `the deployment "${name}"`;
  const advice = `Your config may be that of another stage. Use the same code, --config and variables as ${place}`;
  const deployed = catalog.jobs.find((job) => job.name === local.name);
  if (deployed === undefined)
    throw fatal(
      'job-unknown',
      `your config has the job "${local.name}", but ${place} has only ${JSON.stringify(selectJobNames(catalog))}. ${advice}`,
    );
  for (const format of [formatGroup, formatLimit])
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
