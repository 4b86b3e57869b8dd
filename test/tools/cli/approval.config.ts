import * as z from 'zod';
import { days, defineConfig, defineJob } from '../../../lib/index.ts';

/** Waits for an approval, and then fails unless the amount is 100. */
export const refund = defineJob({
  name: 'refund',
  input: z.number(),
  notifications: { approval: z.null() },
  retry: { maxAttempts: 1 },
  async run(job) {
    await job.waitFor('approval', { timeout: days(2) });
    if (job.input !== 100) throw new TypeError('a bug');
  },
});

export default defineConfig({ jobs: [refund] });
