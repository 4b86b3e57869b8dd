// Lists all operations. The web console has a route for each, and its page takes their types from here.

import { deadLetterOperations } from './dead-letters.ts';
import { eventOperations } from './events.ts';
import { groupOperations } from './groups.ts';
import { jobOperations } from './job.ts';
import { jobListOperations } from './jobs.ts';
import { memoryOperations } from './memory.ts';
import { projectOperations } from './project.ts';
import { queueOperations } from './queues.ts';
import { scheduleOperations } from './schedules.ts';
import { tenantOperations } from './tenants.ts';

export const operations = [
  ...projectOperations,
  ...jobListOperations,
  ...jobOperations,
  ...groupOperations,
  ...tenantOperations,
  ...queueOperations,
  ...deadLetterOperations,
  ...eventOperations,
  ...scheduleOperations,
  ...memoryOperations,
] as const;
