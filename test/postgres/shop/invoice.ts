import { defineJob } from 'lanekeeper';
import * as v from 'valibot';
import { postgres } from './db.ts';

export const invoice = defineJob({
  name: 'invoice',
  input: v.object({ orderId: v.string() }),
  uses: [postgres],
  async run(job) {
    await postgres.step(job, 'book', async (tx) => {
      await tx.invoice.create({ data: job.input });
    });
  },
});
