import { days, defineJob } from 'lanekeeper';
import * as z from 'zod';

export const greet = defineJob({
  name: 'greet',
  input: z.object({ name: z.string().min(1) }),
  // Terraform can't read this definition, so it repeats the name and the retention.
  retention: days(30),
  async run(job) {
    const text = `Hello ${job.input.name}`;
    return job.complete({
      file: await job.writeFile('hello.txt', text, { contentType: 'text/plain' }),
    });
  },
});
