import { defineJob } from 'lanekeeper';
import * as v from 'valibot';

/** A job that writes a small file, if its input asks for one. */
export const greet = defineJob({
  name: 'greet',
  input: v.object({ name: v.string(), hasFile: v.boolean() }),
  async run(job) {
    if (!job.input.hasFile) return undefined;
    const text = `Hello ${job.input.name}`;
    return job.complete({
      file: await job.writeFile('hello.txt', text, { contentType: 'text/plain' }),
    });
  },
});
