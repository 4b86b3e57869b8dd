import * as v from 'valibot';
import { defineJob, hours, seconds } from '../../../lib/index.ts';

/** A debounced job that only the tests add to the sample. Its output is the version that it has indexed. */
export const indexJob = defineJob({
  name: 'index',
  input: v.object({ id: v.string(), version: v.number() }),
  debounce: {
    key: ({ id }) => id,
    version: ({ version }) => version,
    quiet: seconds(3),
    maxWait: hours(1),
  },
  run: async (job) => job.complete({ output: job.input.version }),
});
