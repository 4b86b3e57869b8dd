import { text } from 'node:stream/consumers';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs, minutes } from '../../../lib/index.ts';
import { label, operate, requestLabels } from './definitions.ts';

const jobs = createJobs(onAws());

export async function handler(): Promise<void> {
  await jobs.submitMany(label, requestLabels('of-api'));
  await operate(jobs, 'of-api');
  const job = await jobs.wait(label, 'of-api', { timeout: minutes(3) });
  if (job.status !== 'succeeded' || job.file === undefined) throw new Error(JSON.stringify(job));
  await text(job.file.open());
}
