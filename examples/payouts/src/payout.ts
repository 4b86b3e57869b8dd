import { days, defineJob, permanent } from 'lanekeeper';
import * as z from 'zod';
import { post } from './bank.ts';
import { sellers } from './sellers.ts';

export const payout = defineJob({
  name: 'payout',
  input: z.object({ sellerId: z.string(), cents: z.int().positive() }),
  group: ({ sellerId }) => sellerId,
  limit: { name: 'bank', concurrency: 3 },
  uses: [sellers],
  notifications: { confirmation: z.object({ settled: z.boolean() }) },
  async run(job) {
    const { sellerId, cents } = job.input;
    const key = { sellerId };
    await job.commit('reserve', [
      { update: sellers, key, add: { balance: -cents }, when: { balance: { gte: cents } } },
    ]);
    // If this step fails for good, the bank may have paid all the same. So the money stays reserved until an operator
    // retries the job.
    const transfer = await job.step('transfer', (step) =>
      post('transfers', { ...job.input, ref: job.key }, step),
    );
    const answer = await job.waitFor('confirmation', { timeout: days(2) });
    if (answer?.data.settled)
      return job.complete({
        output: transfer,
        writes: [{ update: sellers, key, add: { paid: cents } }],
      });

    await job.step('recall', (step) => post('recalls', transfer, step));
    await job.commit('release', [{ update: sellers, key, add: { balance: cents } }]);
    throw permanent('not-settled', `transfer ${transfer.id} was recalled`);
  },
});
