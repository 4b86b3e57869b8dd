import { defineJob } from 'lanekeeper';
import * as z from 'zod';

/** Writes a greeting to a file. The config, callers and tests all import this definition. */
export const greet = defineJob({
  name: 'greet',
  input: z.object({ customerId: z.string(), name: z.string().min(1) }),
  // Jobs of one customer run one at a time, in order. The group appears in logs, so use an id.
  group: ({ customerId }) => customerId,
  async run(job) {
    const { name } = job.input;
    const file = await job.writeFile('hello.txt', `Hello ${name}`, { contentType: 'text/plain' });
    // The result and the event `greet.succeeded` are saved in one write.
    return job.complete({ file, output: { name } });
  },
});
