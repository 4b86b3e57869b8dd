import { days, defineJob } from 'lanekeeper';
import * as z from 'zod';

export const greet = defineJob({
  name: 'greet',
  input: z.object({ name: z.string().min(1) }),
  retention: days(30),
  async run(job) {
    const text = `Hello ${job.input.name}`;
    return job.complete({
      file: await job.writeFile('hello.txt', text, { contentType: 'text/plain' }),
    });
  },
});
