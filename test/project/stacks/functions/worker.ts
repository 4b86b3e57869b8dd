import { onAws } from '../../../../lib/aws/index.ts';
import { createHandlerOn } from '../../../../lib/queues/create-handler.ts';
import { allJobs } from './jobs.ts';

export const handler = createHandlerOn(allJobs, onAws());
