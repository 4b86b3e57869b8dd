import type { Backend, Job, JobRequest } from '../../lib/index.ts';
import { prepareWrites } from '../../lib/jobs/submit/prepare-writes.ts';

/** Returns the writes of the store for a submission, as `transactItems` does. It commits nothing. */
export async function prepareSubmission(
  backend: Backend,
  submit: Job,
  request: JobRequest<unknown>,
) {
  const prepared = await prepareWrites({ backend, call: 'test', maxWrites: 100 }, [
    { submit, ...request },
  ]);
  return prepared.map(({ write }) => write);
}
