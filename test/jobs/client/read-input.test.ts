import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineConsumer, defineJob, permanent } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const ship = defineJob({
  name: 'ship',
  input: z.object({ orderId: z.string().transform(Number), note: z.string().default('none') }),
  run: () => Promise.reject(permanent('no-address', 'the order has no address')),
});

describe('jobs.readInput', () => {
  it('gives a consumer the input as it was submitted, and then its large correction', async () => {
    const inputs: unknown[] = [];
    const mark = defineConsumer({
      name: 'mark',
      events: ship,
      uses: [ship],
      handle: async ({ job }, { jobs }) => void inputs.push(await jobs.readInput(ship, job.key)),
    });
    await using local = await startLocal({ jobs: [ship], consumers: [mark] });
    const correction = { orderId: '8', note: 'x'.repeat(20_000) };

    await local.jobs.submit(ship, { key: 'a', input: { orderId: '7' } });
    await local.runUntilIdle();
    await local.jobs.retry(ship, 'a', { input: correction });
    await local.runUntilIdle();

    expect(inputs).toEqual([{ orderId: '7' }, correction]);
  });

  it('says whether a job is missing or erased', async () => {
    await using local = await startLocal({ jobs: [ship] });
    await local.jobs.submit(ship, { key: 'a', input: { orderId: '7' } });
    await local.runUntilIdle();
    await local.jobs.erase(ship, 'a');

    await expect(local.jobs.readInput(ship, 'a')).rejects.toMatchObject({ code: 'job-erased' });
    await expect(local.jobs.readInput(ship, 'b')).rejects.toMatchObject({ code: 'job-missing' });
  });
});
