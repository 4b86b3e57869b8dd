// An app whose customers choose when their jobs run.

import { allowSchedules, days, defineJob, hours } from 'lanekeeper';
import * as z from 'zod';

export const report = defineJob({
  name: 'report',
  input: z.object({ shop: z.string() }),
  tenant: ({ shop }) => shop,
  dynamicSchedules: allowSchedules({ overlap: 'queue', catchUp: hours(2) }),
  run: async (job) => job.scheduledAt?.toISOString() ?? null,
});

/** Has no tenant, and a run lasts so long that the following runs are skipped. */
export const sync = defineJob({
  name: 'sync',
  input: z.null(),
  dynamicSchedules: allowSchedules({ overlap: 'skip', catchUp: days(1) }),
  run: (job) => job.sleep('import', days(5)),
});

/** Each run waits for the one before it, in a group that the schedule has to itself. */
export const backup = defineJob({
  name: 'backup',
  input: z.null(),
  dynamicSchedules: allowSchedules({ overlap: 'queue', catchUp: days(1) }),
  run: (job) => job.sleep('copy', days(5)),
});

export const allJobs = [report, sync, backup];

export const hourly = '0 * * * *';
