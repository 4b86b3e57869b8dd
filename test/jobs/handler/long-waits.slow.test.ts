import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { days, defineJob, hours, minutes, seconds, unavailable } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { type CountRun, completeWithInput, countJob } from '../../support/count-job.ts';

const request = { key: 'a', input: { n: 1 } };
const waitsForRetry = { status: 'waiting', reason: 'retry' };
const defineGrouped = (run: CountRun) =>
  defineJob({ name: 'count', input: v.object({ n: v.number() }), group: () => 'A', run });
const partnerIsDown = () => unavailable('partner-down', 'the partner is down');

describe('a job that polls with retryLater', () => {
  it.each([
    ['retry.maxAttempts', 150, minutes(1)],
    ['the queue’s maxReceiveCount', 1_100, minutes(1)],
    ['the queue’s retention', 33, hours(11)],
  ])('keeps its pace beyond %s', async (_, waits, after) => {
    const starts: number[] = [];
    const job = countJob(async ({ retryLater }) =>
      starts.push(local.clock.now()) > waits ? undefined : retryLater({ after }),
    );
    await using local: LocalEnvironment = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, request);
    await local.runUntilIdle({ timeout: days(20) });

    const pauses = starts.slice(1).map((start, index) => start - Number(starts[index]));
    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(pauses).toHaveLength(waits);
    expect(pauses.filter((pause) => pause < after || pause > after + seconds(5))).toEqual([]);
    expect(local.telemetry('job-overdue')).toEqual([]);
  });

  it('keeps its place in its group for longer than SQS keeps a message', async () => {
    const job = defineGrouped(async ({ key, generation, retryLater }) =>
      key === 'a' && generation <= 40 ? retryLater({ after: hours(12) }) : undefined,
    );
    await using local = await startLocal({ jobs: [job] });
    for (const key of ['a', 'b', 'c']) await local.jobs.submit(job, { ...request, key });

    await local.clock.advance(days(19));
    expect(local.events(job)).toEqual([]);
    await local.clock.advance(days(2));

    expect(local.events(job).map(({ job }) => job.key)).toEqual(['a', 'b', 'c']);
  });
});

describe('a job whose partner is unavailable', () => {
  it('blocks its group for 24 hours, then fails, and gets new time with a retry', async () => {
    const job = defineGrouped(async ({ key }) =>
      key === 'a' ? Promise.reject(partnerIsDown()) : undefined,
    );
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, request);
    await local.clock.advance(seconds(1));
    await local.jobs.submit(job, { ...request, key: 'b' });

    await local.clock.advance(hours(23.9));
    expect(local.events(job)).toEqual([]);
    // The last delay of the outage can take 30 minutes.
    await local.clock.advance(minutes(40));
    expect(await local.jobs.get(job, 'a')).toMatchObject({
      status: 'failed',
      failure: { code: 'partner-down' },
    });
    expect(await local.jobs.get(job, 'b')).toMatchObject({ status: 'succeeded' });

    await local.jobs.retry(job, 'a');
    await local.clock.advance(minutes(20));
    expect(await local.jobs.get(job, 'a')).toMatchObject(waitsForRetry);
  });

  it('counts the 24 hours anew after a poll that reached the partner', async () => {
    const job = countJob(
      async ({ generation, retryLater }) => {
        if (generation === 1 || generation === 5) throw partnerIsDown();
        return generation < 5 ? retryLater({ after: hours(10) }) : undefined;
      },
      { retry: { maxAttempts: 1 } },
    );
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, request);
    await local.runUntilIdle({ timeout: days(2) });

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded', generation: 6 });
  });
});

describe('a job whose input no worker accepts', () => {
  it('fails after a day', async () => {
    const newJob = defineJob({ name: 'count', input: v.string(), run: async () => {} });
    await using local = await startLocal({ jobs: [countJob(completeWithInput)] });
    await local.jobs.submit(newJob, { key: 'a', input: 'auto' });

    await local.clock.advance(hours(23.9));
    expect(await local.jobs.get(newJob, 'a')).toMatchObject(waitsForRetry);
    await local.clock.advance(minutes(20));

    expect(await local.jobs.get(newJob, 'a')).toMatchObject({
      status: 'failed',
      failure: { code: 'input-invalid' },
    });
  });
});
