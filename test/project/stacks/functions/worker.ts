import { onAws } from '../../../../lib/aws/index.ts';
import { createHandler } from '../../../../lib/queues/create-handler.ts';
import { allJobs } from './jobs.ts';

export const handler = createHandler(allJobs, onAws());
