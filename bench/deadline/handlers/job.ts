import { seconds } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { defineOrderJob } from '../order-job.ts';

export const handler = createHandler(
  defineOrderJob(seconds(Number(process.env['TIMEOUT_SECONDS']))),
);
