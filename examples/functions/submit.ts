import { createJobs } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { greet } from '../greet.ts';

const jobs = createJobs(onAws());

/** Stands for your API, or any other code that submits jobs. */
export async function handler({ key, name }: { key: string; name: string }) {
  const submitted = await jobs.submit(greet, { key, input: { name } });
  return submitted.status;
}
