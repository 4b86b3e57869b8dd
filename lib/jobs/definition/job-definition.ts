import { fatal } from '../../core/failures/failure.ts';
import type { Job, JobDefinition } from '../define-job.ts';
import type { Permissions } from '../tables/uses.ts';

/** @throws Failure `job-not-defined` unless `defineJob` or `declareJob` created the job */
export function getDefinition(job: Job): JobDefinition {
  const definition = job as JobDefinition;
  if (definition?.kind === 'job' && definition.input?.['~standard'] !== undefined)
    return definition;
  throw fatal(
    'job-not-defined',
    `a job must be created by defineJob(…) or declareJob(…), got ${typeof job}`,
  );
}

/** A job may use what its `uses` lists, and itself. */
export function getPermissions(job: JobDefinition): Permissions {
  return { owner: `job "${job.name}"`, uses: [job, ...job.uses] };
}
