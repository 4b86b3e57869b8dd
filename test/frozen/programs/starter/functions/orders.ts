import { defineQueue } from 'lanekeeper';
import * as z from 'zod';
import { receipt } from './receipt.ts';

export const orders = defineQueue({
  name: 'orders',
  schema: z.object({ id: z.string(), customerId: z.string(), cents: z.int() }),
  uses: [receipt],
  async handle({ body: { id, customerId, cents } }, { jobs }) {
    // If SQS delivers an order twice, the same key still makes one job.
    await jobs.submit(receipt, { key: id, input: { customerId, cents } });
  },
});
