import { onAws } from '../../../lib/aws/index.ts';
import { createHandler } from '../../../lib/definitions/create-handler.ts';
import { defineConsumer, done } from '../../../lib/index.ts';
import { allJobs } from './jobs.ts';

const backend = onAws();
const consumer = backend.functionLimits?.inboxName ?? '';

export const handler = createHandler(
  defineConsumer({ name: consumer, events: allJobs, handle: async () => done() }),
  backend,
);
