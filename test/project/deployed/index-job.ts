import * as v from 'valibot';
import { allowSchedules, defineJob, hours, seconds } from '../../../lib/index.ts';

/**
 * A job that only the tests add to the sample, for debouncing and for dynamic schedules. Its output is the version that
 * it has indexed.
 */
export const indexJob = defineJob({
  name: 'index',
  input: v.object({ id: v.string(), version: v.number() }),
  tenant: ({ id }) => id,
  dynamicSchedules: allowSchedules({ overlap: 'skip' }),
  debounce: {
    key: ({ id }) => id,
    version: ({ version }) => version,
    quiet: seconds(3),
    maxWait: hours(1),
  },
  run: async (job) => job.complete({ output: job.input.version }),
});
