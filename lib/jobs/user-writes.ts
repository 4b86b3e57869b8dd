import { type PreparedWrite, prepareWrites } from '../tables/prepare-writes.ts';
import type { AttemptState } from './attempt.ts';
import type { JobDefinition } from './define-job.ts';
import { getUser } from './get-definition.ts';

/** DynamoDB accepts 100 writes in a transaction, and one of them changes the job. */
const maxWrites = 99;

/** Prepares the writes of `job.commit` or `job.complete`. See {@link prepareWrites}. */
export async function prepareJobWrites(
  attempt: AttemptState,
  definition: JobDefinition,
  call: string,
  writes: unknown,
): Promise<readonly PreparedWrite[]> {
  const { backend, job, context } = attempt;
  await attempt.ensureHeld();
  const trace = context.trace ?? job.trace;
  const user = getUser(definition);
  return prepareWrites({ backend, call, maxWrites, user, scope: attempt, trace, job }, writes);
}
