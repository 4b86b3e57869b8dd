import { days, defineJob, permanent } from 'lanekeeper';
import * as z from 'zod';
import { postToPartner } from '../partner.ts';

/** Pays a customer. From $1,000, somebody must approve it first. */
export const payout = defineJob({
  name: 'payout',
  input: z.object({ customer: z.string().min(1), dollars: z.int().positive() }),
  // A customer's later payouts wait behind this one, even while it waits for days.
  group: ({ customer }) => customer,
  notifications: { approved: z.object({}) },
  async run(job) {
    if (job.input.dollars >= 1_000) {
      const approval = await job.waitFor('approved', { timeout: days(7) });
      if (approval === undefined) throw permanent('not-approved', 'nobody answered within a week');
    }
    const transfer = { reference: job.key, ...job.input };
    await job.step('pay', (step) => postToPartner('/transfers', transfer, step));
  },
});
