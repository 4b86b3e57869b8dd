// A release with two bugs, each of which fails some jobs with a TypeError.

import * as z from 'zod';
import { defineJob, hours, permanent } from '../../../lib/index.ts';
import { startOperator } from './on-call.ts';

/**
 * Fails the jobs, and then fixes only the more common bug. `ran` lists the `ship` jobs that have started since the fix.
 * The first word of a job's key is its group, and decides how the job fails.
 */
export async function startBadDeployment() {
  let isFixed = false;
  const ran: string[] = [];
  const ship = defineJob({
    name: 'ship',
    input: z.string(),
    group: (customer) => customer,
    async run(job) {
      if (isFixed) ran.push(job.key);
      if (job.input === 'declined') throw permanent('card-declined', 'the card has no funds');
      if (job.input === 'unfixed') throw new TypeError('phone.send is not a function');
      if (job.input === 'refunded')
        await job
          .step('reserve', () => Promise.reject(permanent('no-stock', 'nothing is in stock')))
          .catch(() => job.step('refund', () => {}));
      if (!isFixed) throw new TypeError('the order has no total');
    },
  });
  const order = defineJob({
    name: 'order',
    input: z.string(),
    uses: [ship],
    run: async (job) => void (await job.all('ship', ship, [{ key: job.key, input: job.input }])),
  });
  const operator = startOperator({ jobs: [ship, order] });
  const { jobs, clock } = operator.local;
  for (const input of ['ada', 'child', 'declined', 'unfixed', 'refunded'])
    for (const key of [`${input}-1`, `${input}-2`]) {
      await jobs.submit(input === 'child' ? order : ship, { key, input });
      await operator.settle();
    }
  await clock.advance(hours(1));
  isFixed = true;
  return { ...operator, ran };
}
