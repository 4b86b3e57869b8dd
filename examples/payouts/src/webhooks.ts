import { defineQueue } from 'lanekeeper';
import * as z from 'zod';
import { payout } from './payout.ts';
import { sellers } from './sellers.ts';

export const webhooks = defineQueue({
  name: 'webhooks',
  schema: z.discriminatedUnion('type', [
    z.object({ type: z.literal('seller'), id: z.string(), sellerId: z.string() }),
    z.object({ type: z.literal('sale'), id: z.string(), sellerId: z.string(), cents: z.int() }),
    z.object({ type: z.literal('payout'), id: z.string(), sellerId: z.string(), cents: z.int() }),
    z.object({
      type: z.literal('transfer'),
      id: z.string(),
      ref: z.string(),
      settled: z.boolean(),
    }),
  ]),
  inbox: { id: ({ body }) => body.id },
  uses: [sellers, payout],
  async handle({ body }, { jobs, done }) {
    if (body.type === 'seller') {
      const key = { sellerId: body.sellerId };
      // Adding 0 creates the row, and leaves the balance of a known seller as it is.
      return done({ writes: [{ update: sellers, key, add: { balance: 0 } }] });
    }
    if (body.type === 'sale') {
      const { sellerId, cents } = body;
      // A sale for an unknown seller is retried, and never creates the row.
      return done({
        writes: [{ update: sellers, key: { sellerId }, add: { balance: cents }, when: 'exists' }],
      });
    }
    if (body.type === 'payout') await jobs.submit(payout, { key: body.id, input: body });
    else await jobs.notify(payout, body.ref, { name: 'confirmation', id: body.id, data: body });
  },
});
