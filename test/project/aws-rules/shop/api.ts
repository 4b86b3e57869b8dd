import { text } from 'node:stream/consumers';
import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs, minutes } from '../../../../lib/index.ts';
import { postgres } from './database.ts';
import { chore, label, operate, requestLabels, useSchedule } from './definitions.ts';

const jobs = createJobs(onAws());

export async function handler(key: string): Promise<void> {
  await jobs.submitMany(label, requestLabels(key));
  await jobs.submit(chore, { key, input: null });
  await postgres.wake();
  await operate(jobs, key);
  await useSchedule(jobs, key);
  const job = await jobs.wait(label, key, { timeout: minutes(3) });
  if (job.status !== 'succeeded' || job.file === undefined) throw new Error(JSON.stringify(job));
  await text(job.file.open());
}
