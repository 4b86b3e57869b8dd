import { permanent } from '../core/failure.ts';
import type { User } from '../tables/uses.ts';
import type { Job, JobDefinition } from './define-job.ts';

/** @throws Failure `job-not-defined` unless `defineJob` or `declareJob` created the job */
export function getDefinition(job: Job): JobDefinition {
  const definition = job as JobDefinition;
  if (definition?.kind === 'job' && definition.input?.['~standard'] !== undefined)
    return definition;
  throw permanent(
    'job-not-defined',
    `a job must be created by defineJob(…) or declareJob(…), got ${typeof job}`,
  );
}

/** Returns what the code of a job may use. */
export function getUser(job: JobDefinition): User {
  return { owner: `job "${job.name}"`, uses: [job, ...job.uses] };
}
