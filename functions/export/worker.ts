import { createHandler } from 'lanekeeper/aws';
import { exportJob } from './job.ts';
import { createLambda } from './lambda.ts';

export const handler = createLambda('export-worker', (backend) =>
  createHandler(exportJob, backend),
);
