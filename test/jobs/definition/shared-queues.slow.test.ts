import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { simulateWithCheckers } from '../../proofs/simulation/checkers/simulate.ts';

const define = (name: string, sharedQueue: string) =>
  defineJob({
    name,
    sharedQueue,
    input: v.object({ user: v.string(), isDelayed: v.boolean() }),
    group: { name: 'users', key: ({ user }) => user },
    run: async ({ input: { isDelayed }, generation, retryLater }) =>
      isDelayed && generation === 1 ? retryLater({ after: minutes(10) }) : undefined,
  });

const welcome = define('welcome', 'mail');
const remind = define('remind', 'mail');
const jobs = [welcome, remind];

describe('jobs with a shared queue', () => {
  it('wait for each other within a group, but not across groups', async () => {
    await using local = await startLocal({ jobs });
    await local.jobs.submit(welcome, { key: 'first', input: { user: 'ada', isDelayed: true } });
    await local.clock.advance(minutes(1));
    await local.jobs.submit(remind, { key: 'same', input: { user: 'ada', isDelayed: false } });
    await local.jobs.submit(remind, { key: 'other', input: { user: 'bob', isDelayed: false } });

    await local.clock.advance(minutes(1));
    expect(await local.jobs.get(remind, 'same')).toMatchObject({
      status: 'waiting',
      reason: 'group',
    });
    expect(await local.jobs.get(remind, 'other')).toMatchObject({ status: 'succeeded' });

    await local.runUntilIdle();
    expect(await local.jobs.get(remind, 'same')).toMatchObject({ status: 'succeeded' });
  });

  it('all wait while their queue is down, and then run although their keys are equal', async () => {
    await using local = await startLocal({ jobs });
    local.faults.outage('job-mail', minutes(2));
    for (const job of jobs)
      await local.jobs.submit(job, { key: 'one', input: { user: 'ada', isDelayed: false } });

    await local.clock.advance(minutes(1));
    expect(jobs.map((job) => local.events(job).length)).toEqual([0, 0]);

    await local.runUntilIdle();
    expect(jobs.map((job) => local.events(job).length)).toEqual([1, 1]);
  });

  it('keep their guarantees under random faults', async () => {
    const result = await simulateWithCheckers({
      jobs,
      seeds: 25,
      async scenario(local) {
        for (const job of jobs)
          await local.jobs.submit(job, {
            key: 'one',
            input: { user: 'ada', isDelayed: job === welcome },
          });
      },
    });

    expect(result.kind === 'failed' ? result.reason : result.kind).toBe('passed');
  });

  it.each([
    ['a b', 'sharedQueue of job "third" must have 1 to 64 letters'],
    [
      'welcome',
      'job "third" can\'t name its sharedQueue "welcome", because a job with that name uses a different queue, "mail"',
    ],
  ])('can’t call it "%s"', async (name, message) => {
    await expect(startLocal({ jobs: [...jobs, define('third', name)] })).rejects.toThrow(message);
  });
});
