import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobs, defineJob, hours, minutes } from '../../../lib/index.ts';
import { stopClock } from '../support/clocks.ts';
import { createJobStack } from '../support/job-stack.ts';
import { countMessages } from '../support/queues.ts';

/** Submits two jobs to one group. The first one runs, and asks for a delay of six hours. */
async function delayGroup() {
  const runs: string[] = [];
  const job = defineJob({
    name: 'count',
    input: v.null(),
    group: () => 'G',
    run: async ({ key, retryLater }) =>
      runs.push(key) === 1 ? retryLater({ after: hours(6) }) : undefined,
  });
  const stack = await createJobStack([job]);
  const jobs = createJobs(stopClock(stack.backend));
  for (const key of ['first', 'second']) await jobs.submit(job, { key, input: null });
  await stack.runJobMessages();
  expect(runs).toEqual(['first']);
  expect(await countMessages(stack.queues.jobMessages)).toBe(0);
  return { ...stack, jobs, job, runs };
}

describe('a delayed job on AWS', () => {
  it('runs at once after a retry, before the rest of its group', async () => {
    const { jobs, job, runs, runJobMessages } = await delayGroup();

    expect(await jobs.retry(job, 'first')).toMatchObject({ status: 'queued' });
    await runJobMessages();

    expect(runs).toEqual(['first', 'first', 'second']);
  });

  it('frees its group after a cancel', async () => {
    const { jobs, job, runs, runJobMessages, runTimer } = await delayGroup();

    expect(await jobs.cancel(job, 'first')).toMatchObject({ status: 'cancelled' });
    await runTimer(minutes(3));
    await runJobMessages();

    expect(runs).toEqual(['first', 'second']);
    expect(await jobs.cancel(job, 'first')).toMatchObject({ status: 'cancelled' });
  });
});
