import { fatal } from '../../../core/failures/failure.ts';
import { getDefinition } from '../../../jobs/definition/job-definition.ts';
import type { Job } from '../../../jobs/job.ts';
import { prepareNotification } from '../../../jobs/steps/waits/notifications.ts';
import { checkRequest } from '../../../jobs/submit/job-request.ts';
import type { JobChecks } from '../source.ts';

/** Creates the checks of a source, in a process that has loaded these jobs. */
export function createJobChecks(jobs: readonly Job[]): JobChecks {
  function findDefinition(name: string) {
    const job = jobs.find((candidate) => candidate.name === name);
    if (job !== undefined) return getDefinition(job);
    throw fatal(
      'job-unknown',
      `the config has no job "${name}", only ${JSON.stringify(jobs.map((each) => each.name))}. Add it to "jobs" there, or pass another --config`,
    );
  }
  return {
    checkRequest: async (name, request) => checkRequest(findDefinition(name), request),
    checkNotification: async (name, request) => prepareNotification(findDefinition(name), request),
  };
}
