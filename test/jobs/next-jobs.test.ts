import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const request = { key: 'a', input: null };
const invoice = defineJob({ name: 'invoice', input: v.null(), run: async () => {} });
const defineShipment = (nextJobs: readonly string[]) =>
  defineJob({
    name: 'ship',
    input: v.null(),
    nextJobs,
    run: async (job) => job.complete({ writes: await job.next(invoice, request) }),
  });

describe('nextJobs', () => {
  it('fails a job that starts an unlisted one, which IAM would refuse', async () => {
    const ship = defineShipment([]);
    await using local = await startLocal({ jobs: [ship, invoice] });

    await local.jobs.submit(ship, request);
    await local.runUntilIdle();

    expect(await local.jobs.get(ship, 'a')).toMatchObject({
      status: 'failed',
      failure: { code: 'next-job-unlisted' },
    });
    expect(await local.jobs.get(invoice, 'a')).toBeUndefined();
  });

  it.each([['invoice'], [[invoice]]])('must be a list of names (%#)', (value) => {
    expect(() => defineShipment(value as never)).toThrow('must be a list of names');
  });
});
