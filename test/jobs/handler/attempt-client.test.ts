import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { type Attempt, days, defineJob } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const order = defineJob({
  name: 'order',
  input: z.null(),
  notifications: { paid: z.number() },
  run: async (job) => (await job.waitFor('paid', { timeout: days(1) }))?.data,
});
const paid = { name: 'paid', id: 'p', data: 12 } as const;

/** Runs a job with this code beside a waiting order, and returns both. */
async function runBesideOrder(
  run: (job: Attempt<null, typeof order>) => Promise<unknown>,
  { uses = [order], afterwards = async () => {} } = {},
) {
  const clerk = defineJob({ name: 'clerk', input: z.null(), uses, run });
  await using local = await startLocal({ jobs: [order, clerk] });
  await local.jobs.submit(order, { key: 'a', input: null });
  await local.runUntilIdle();
  await local.jobs.submit(clerk, { key: 'a', input: null });
  await local.runUntilIdle();
  await afterwards();
  return { order: await local.jobs.get(order, 'a'), clerk: await local.jobs.get(clerk, 'a') };
}

describe('job.jobs', () => {
  it('reads and changes a job in uses', async () => {
    const views = await runBesideOrder(async ({ jobs }) => {
      const before = await jobs.get(order, 'a');
      const listed = await jobs.list(order).toArray();
      return [before?.status, listed.length, (await jobs.cancel(order, 'a')).status];
    });

    expect(views.clerk).toMatchObject({ output: ['waiting', 1, 'cancelled'] });
  });

  it('refuses a job that is not in uses', async () => {
    const views = await runBesideOrder(({ jobs }) => jobs.notify(order, 'a', paid), { uses: [] });

    expect(views).toMatchObject({
      clerk: { failure: { code: 'not-in-uses' } },
      order: { status: 'waiting' },
    });
  });

  it('loses neither a change nor an error that is not awaited', async () => {
    const views = await runBesideOrder(async ({ jobs }) => {
      void jobs.notify(order, 'a', paid);
      void jobs.cancel(order, 'other');
    });

    expect(views).toMatchObject({
      clerk: { failure: { code: 'job-missing' } },
      order: { output: 12 },
    });
  });

  it('sends a notification as it was at the call', async () => {
    const views = await runBesideOrder(async ({ jobs }) => {
      const notification = { ...paid, data: 1 };
      const sending = jobs.notify(order, 'a', notification);
      notification.data = 2;
      await sending;
    });

    expect(views.order).toMatchObject({ output: 1 });
  });

  it('changes nothing after the attempt has ended', async () => {
    let cancel: () => Promise<unknown>;
    const views = await runBesideOrder(
      async ({ jobs }) => {
        cancel = () => jobs.cancel(order, 'a');
      },
      { afterwards: () => expect(cancel()).rejects.toMatchObject({ code: 'attempt-closed' }) },
    );

    expect(views.order).toMatchObject({ status: 'waiting' });
  });
});

it('starts each child at the time that its Date had at the call', async () => {
  const reminder = defineJob({ name: 'reminder', input: z.null(), async run() {} });
  const planner = defineJob({
    name: 'planner',
    input: z.null(),
    uses: [reminder],
    async run(job) {
      const startAt = new Date('2026-01-01');
      const submissions = ['first', 'second'].map((key) => {
        startAt.setUTCDate(startAt.getUTCDate() + 2);
        return job.submit(key, reminder, { key, input: null, startAt });
      });
      await Promise.all(submissions);
    },
  });
  await using local = await startLocal({ jobs: [planner, reminder] });

  await local.jobs.submit(planner, { key: 'a', input: null });
  await local.clock.advance(days(3));

  expect(await local.jobs.get(reminder, 'first')).toMatchObject({ status: 'succeeded' });
  expect(await local.jobs.get(reminder, 'second')).toMatchObject({ status: 'waiting' });
});
