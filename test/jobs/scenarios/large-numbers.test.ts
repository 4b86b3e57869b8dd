import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const countJob = defineJob({
  name: 'count',
  input: v.object({ letters: v.number() }),
  async run(job) {
    return { letters: job.input.letters };
  },
});

describe('a job whose data has a number beyond 2^53', () => {
  it.each([2 ** 53, 1e17, 1e21])('publishes %d unchanged', async (letters) => {
    await using local = await startLocal({ jobs: [countJob] });
    await local.jobs.submit(countJob, { key: 'a', input: { letters } });

    await local.runUntilIdle();

    expect(local.events(countJob)).toMatchObject([{ type: 'count.succeeded', data: { letters } }]);
    expect(await local.jobs.get(countJob, 'a')).toMatchObject({ output: { letters } });
  });
});
