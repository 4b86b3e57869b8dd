import { describe, expect, it } from 'vitest';
import {
  type Attempt,
  days,
  defineJob,
  httpFailure,
  type LimitSettings,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/start-local.ts';
import { createWork, defineLimited } from '../../support/limited-job.ts';
import {
  byCustomer,
  describeJob,
  range,
  request,
  submitEach,
  type Task,
  task,
} from '../../support/tasks.ts';

describe('a limit', () => {
  it('with one slot runs a list in its order', async () => {
    const order: number[] = [];
    async function run(job: Attempt<Task>) {
      order.push(job.input.n);
    }
    const call = defineLimited({ concurrency: 1 }, { run });
    await using local = await startLocal({ jobs: [call] });

    await local.jobs.submitMany(
      call,
      range(25).map((n) => request('ada', n)),
    );
    await local.runUntilIdle();

    expect(order).toEqual(range(25));
    const listed = await local.jobs.list(call).toArray();
    expect(listed.map(({ key }) => key)).toEqual(order.toReversed().map((n) => `ada-${n}`));
  });

  it('applies to each key by itself', async () => {
    const { seen, run } = createWork();
    const call = defineLimited({ key: byCustomer, concurrency: 2 }, { run });
    await using local = await startLocal({ jobs: [call], workers: 5 });
    for (const customer of ['ada', 'bob']) await submitEach(local, call, customer, range(5));

    await local.runUntilIdle();

    expect(seen).toEqual({ running: 0, most: 4, ended: 10 });
  });

  it('starts a fourth customer’s job within 5 seconds while the partner is down for three', async () => {
    const call = defineLimited(
      { concurrency: 3 },
      {
        group: byCustomer,
        async run({ input }) {
          if (input.customer !== 'healthy') throw httpFailure(new Response(null, { status: 503 }));
        },
      },
    );
    await using local = await startLocal({ jobs: [call] });
    for (const customer of ['a', 'b', 'c']) await submitEach(local, call, customer, range(3));
    await local.clock.advance(minutes(10));

    await local.jobs.submit(call, request('healthy', 0));
    await local.clock.advance(seconds(5));

    expect(await describeJob(local, call, 'healthy-0')).toBe('succeeded');
    expect(await describeJob(local, call, 'a-1')).toBe('waiting for group');
  });

  it('gives no slot to a job that waits behind a polling job of its group in a shared queue', async () => {
    const shared = { sharedQueue: 'all', group: { name: 'customer', key: byCustomer } };
    const run = async (job: Attempt<Task>) => job.retryLater({ after: minutes(1) });
    const poll = defineJob({ name: 'poll', input: task, ...shared, run });
    const call = defineLimited({ concurrency: 1 }, shared);
    await using local = await startLocal({ jobs: [poll, call] });
    await local.jobs.submit(poll, request('ada', 0));
    await local.jobs.submit(call, request('ada', 1));
    await local.jobs.submit(call, request('bob', 2));

    await local.clock.advance(seconds(5));

    expect(await describeJob(local, call, 'ada-1')).toBe('waiting for group');
    expect(await describeJob(local, call, 'bob-2')).toBe('succeeded');
  });

  it('keeps a rate that is slower than one a week', async () => {
    const call = defineLimited({ rate: { count: 1, per: days(30) } });
    await using local = await startLocal({ jobs: [call] });
    await local.jobs.submit(call, request('ada', 0));
    await local.clock.advance(days(12));

    await local.jobs.submit(call, request('ada', 1));
    await local.clock.advance(days(1));

    expect(await describeJob(local, call, 'ada-1')).toBe('waiting for rate');
  });

  it('applies its deployed numbers to jobs that were submitted with others', async () => {
    const { seen, run } = createWork();
    const call = defineLimited({ concurrency: 4 }, { run });
    await using local = await startLocal({ jobs: [call], workers: 5 });
    await submitEach(local, defineLimited({ concurrency: 1 }), 'ada', range(12));

    await local.runUntilIdle();

    expect(seen).toEqual({ running: 0, most: 4, ended: 12 });
  });

  it('lets a job that was retried before its first run begin with the current codeVersion', async () => {
    const versions: number[] = [];
    const call = defineLimited(
      { concurrency: 1 },
      {
        codeVersion: 2,
        async run({ codeVersion }) {
          versions.push(codeVersion);
        },
      },
    );
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', range(2));
    await local.jobs.submit(call, { ...request('ada', 2), startAt: new Date('2027-01-01') });

    for (const n of range(3)) await local.jobs.retry(call, `ada-${n}`, { force: true });
    await local.runUntilIdle();

    expect(versions).toEqual([2, 2, 2]);
  });

  it.each<[unknown, string]>([
    [
      { rate: { count: 0, per: 1_000 } },
      'the setting "limit.rate.count" of job "call" must be an integer of at least 1 (to stop jobs, use "lanekeeper queues pause"), got 0',
    ],
    [
      { rate: { count: 1, per: 0 } },
      'the setting "limit.rate.per" of job "call" must be a duration above 0 and up to days(366), got 0',
    ],
    [
      { concurrency: 101 },
      'the setting "limit.concurrency" of job "call" must be an integer from 1 to 100, got 101',
    ],
    [
      { concurrency: '3' },
      'the setting "limit.concurrency" of job "call" must be an integer from 1 to 100, got "3"',
    ],
    [
      {},
      'the setting "limit" of job "call" must be an object with "concurrency", "rate" or both, got {}',
    ],
    [
      { concurrency: 1, name: 'a#b' },
      'the setting "limit.name" of job "call" must be 1 to 64 letters, digits and dashes, got "a#b"',
    ],
  ])('refuses the settings %j', (limit, message) => {
    expect(() => defineLimited(limit as LimitSettings<Task>)).toThrow(message);
  });

  it('refuses one name with two different numbers', async () => {
    const pay = defineLimited({ name: 'bank', concurrency: 3 }, { name: 'pay' });
    const refund = defineLimited({ name: 'bank', concurrency: 5 }, { name: 'refund' });

    await expect(startLocal({ jobs: [pay, refund] })).rejects.toThrow(
      // The error must not offer another name, with which the two jobs together would exceed the limit.
      /job "pay" and job "refund" share the limit "bank", but the first has {"concurrency":3} and the second has {"concurrency":5}\. Use the same settings in both jobs$/,
    );
  });

  it('refuses one name with a key in only one job, whose jobs would never share a slot', async () => {
    const limit = { name: 'bank', concurrency: 3 };
    const jobs = [
      defineLimited(limit),
      defineLimited({ ...limit, key: byCustomer }, { name: 'refund' }),
    ];

    await expect(startLocal({ jobs })).rejects.toThrow(
      'job "call" and job "refund" share the limit "bank", but the first has no key and the second has a key',
    );
  });

  it('refuses a job whose key is no text, and creates nothing', async () => {
    const call = defineLimited({ key: ({ n }) => n as unknown as string, concurrency: 1 });
    await using local = await startLocal({ jobs: [call] });

    await expect(local.jobs.submit(call, request('ada', 0))).rejects.toMatchObject({
      code: 'limit-key-invalid',
    });
    expect(await local.jobs.get(call, 'ada-0')).toBeUndefined();
  });
});
