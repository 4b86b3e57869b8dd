import * as v from 'valibot';
import { days, defineJob, hours, permanent, type StepContext } from '../../lib/index.ts';

/** A request to the payment provider or the warehouse. */
export type OrderProvider = (
  step: 'charge' | 'refund' | 'ship',
  context: StepContext,
) => Promise<{ id: string }>;

/** Defines a job that charges an order, waits for its approval, and ships it a day later or refunds it. */
export const orderJob = (provider: OrderProvider) =>
  defineJob({
    name: 'order',
    input: v.object({ id: v.string(), total: v.number() }),
    notifications: { approval: v.object({ approved: v.boolean() }) },
    async run(job) {
      const payment = await job.step('charge', (step) => provider('charge', step));
      const approval = await job.waitFor('approval', { timeout: days(3) });
      if (!approval?.data.approved) {
        await job.step('refund', (step) => provider('refund', step));
        throw permanent('not-approved', `order ${job.input.id} was not approved within 3 days`);
      }
      await job.sleep('cooling-off', hours(24));
      await job.step('ship', (step) => provider('ship', step));
      return { payment: payment.id };
    },
  });
