import type { Job, JobClient, ResultFile } from '../../lib/index.ts';

/** Returns the file of a job, if it has succeeded with one. */
export async function getFile(
  jobs: JobClient,
  job: Job,
  key: string,
): Promise<ResultFile | undefined> {
  const view = await jobs.get(job, key);
  return view?.status === 'succeeded' ? view.file : undefined;
}
