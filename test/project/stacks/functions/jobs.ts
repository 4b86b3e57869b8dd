// The jobs of all test stacks. They use the features that need a permission of their own.

import * as v from 'valibot';
import { type Attempt, days, defineConsumer, defineJob, seconds } from '../../../../lib/index.ts';

/** Too long for a job's row, as an input and as the value of a step. */
export const longText = 'x'.repeat(20_000);

const input = v.string();

async function writeUpperCase(job: Attempt<string>) {
  const text = await job.step('convert', () => job.input.toUpperCase());
  return job.writeFile('result.txt', text, { contentType: 'text/plain' });
}

/** A worker of `copy` can pass its slot to `archive`, and the other way round. */
const limit = { name: 'disk', concurrency: 1, rate: { count: 10, per: seconds(1) } };

export const archive = defineJob({
  name: 'archive',
  input,
  group: () => 'all',
  limit,
  retention: days(30),
  run: async (job) => job.complete({ file: await writeUpperCase(job) }),
});

export const copy = defineJob({
  name: 'copy',
  input,
  uses: [archive],
  limit,
  async run(job) {
    const result = await writeUpperCase(job);
    await job.call('archive', archive, { key: job.key, input: job.input });
    return job.complete({ file: result });
  },
});

export const defineNumberedJob = (index: number) =>
  defineJob({
    name: `send-invoice-${index}`,
    input,
    run: async (job) => job.complete({ file: await writeUpperCase(job) }),
  });

export const numberedJobs = Array.from({ length: 60 }, (_, index) => defineNumberedJob(index));

export const allJobs = [copy, archive, ...numberedJobs];

export const defineAudit = (name: string) =>
  defineConsumer({ name, events: allJobs, handle: async () => {} });
