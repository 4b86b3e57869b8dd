import { createJobs, type JobClient, seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { statement } from './statement.ts';

export const createApi = (jobs: JobClient) => async (event: { body: string }) => {
  const input = JSON.parse(event.body);
  const { key } = await jobs.submit(statement, { key: `${input.month}/${input.sellerId}`, input });
  const job = await jobs.wait(statement, key, { timeout: seconds(10) });
  if (job.status !== 'succeeded') return { statusCode: job.ended ? 500 : 202 };
  return { statusCode: 303, headers: { location: await job.file?.url() } };
};

export const handler = createApi(createJobs(onAws()));
