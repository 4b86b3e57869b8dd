import { defineJob } from 'lanekeeper';
import * as z from 'zod';

export const receipt = defineJob({
  name: 'receipt',
  input: z.object({ customerId: z.string(), cents: z.int() }),
  // The jobs of one customer run one at a time, in order.
  group: ({ customerId }) => customerId,
  async run(job) {
    const { cents } = job.input;
    const text = `Paid: ${cents} cents`;
    const file = await job.writeFile('receipt.txt', text, { contentType: 'text/plain' });
    return job.complete({ file, output: { cents } });
  },
});
