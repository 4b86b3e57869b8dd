import { settingFailure } from '../../core/failures/failure.ts';
import { isName } from '../../core/ids.ts';
import type { Job } from '../job.ts';
import { getDefinition } from './job-definition.ts';

/** A job's queue is named after the job, unless it is shared. */
export function getQueueName(job: Job): string {
  return getDefinition(job).sharedQueue ?? job.name;
}

/** Returns the jobs of each queue, by the queue's name. @throws Failure `setting-invalid` for a bad `sharedQueue` */
export function groupByQueue(jobs: readonly Job[]): ReadonlyMap<string, readonly Job[]> {
  for (const job of jobs)
    if (getQueueName(job) !== job.name) checkSharedQueue(job, getQueueName(job), jobs);
  return Map.groupBy(jobs, getQueueName);
}

/** The command line accepts a job's name in place of its queue's name, so one name must not stand for two queues. */
function checkSharedQueue(job: Job, name: string, jobs: readonly Job[]): void {
  if (!isName(name))
    throw settingFailure(
      `sharedQueue of job "${job.name}" must have 1 to 64 letters, digits and dashes, got ${JSON.stringify(name)}`,
    );
  const namesake = jobs.find((other) => other.name === name);
  if (namesake !== undefined && getQueueName(namesake) !== name)
    throw settingFailure(
      `job "${job.name}" can't name its sharedQueue "${name}", because a job with that name uses a different queue, "${getQueueName(namesake)}". Rename the shared queue, or give both jobs the same sharedQueue`,
    );
}
