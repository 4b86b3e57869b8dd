import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, hours, permanent } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

describe('the retry settings of a job', () => {
  it('apply in the local environment', async () => {
    const job = defineJob({
      name: 'charge',
      input: v.null(),
      retry: { classify: () => permanent('card-declined', 'the card was declined') },
      run: () => Promise.reject(new Error('402')),
    });
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(job, 'a')).toMatchObject({
      status: 'failed',
      generation: 1,
      failure: { code: 'card-declined' },
    });
  });

  it('are checked when the job is defined', () => {
    const settings = { name: 'charge', input: v.null(), run: async () => {} };

    expect(() => defineJob({ ...settings, retry: { maxDelay: hours(13) } })).toThrow(
      'retry.maxDelay must be at most 12 hours',
    );
  });
});
