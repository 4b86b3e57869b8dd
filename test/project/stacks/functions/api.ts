import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs, type JobRequest } from '../../../../lib/index.ts';
import { archive, copy } from './jobs.ts';

const jobs = createJobs(onAws());

export async function handler(request: JobRequest<string>): Promise<void> {
  await jobs.submit(copy, request);
  await jobs.list(copy).toArray();
  await jobs.list(copy, { status: 'queued' }).toArray();
  await jobs.list(archive, { group: 'all' }).toArray();
}
