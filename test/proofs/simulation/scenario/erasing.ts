import { isFailure, type Job, type JobClient } from '../../../../lib/index.ts';

/** The consumer `archiver` erases the job `ordered` with this key, as soon as it gets an event of it. */
export const temporaryKey = 'temporary';

/** The consumer `archiver` passes the first event of the job `ordered` with this key to `jobs.erase`. */
export const discardedKey = 'discarded';

type Client = Pick<JobClient, 'erase' | 'readInput'>;

/** `events-unpublished` is not among these, because a message or a job must wait then without any help. */
const expectedCodes = ['job-missing', 'job-erased', 'job-unfinished', 'job-needed-by-parent'];

/** Reads a job's input, and erases its first child and then the job, as far as their states allow it. */
export async function eraseFamily(
  client: Client,
  { parent, child }: Readonly<Record<'parent' | 'child', Job>>,
  key: string,
): Promise<void> {
  await client.readInput(parent, key).catch(ignoreExpected);
  await client.erase(child, `${parent.name}-${key}-0`).catch(ignoreExpected);
  await client.erase(parent, key).catch(ignoreExpected);
}

function ignoreExpected(error: unknown): void {
  if (!isFailure(error) || !expectedCodes.includes(error.code)) throw error;
}
