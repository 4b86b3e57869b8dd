import { describe, expect, it } from 'vitest';
import {
  type Attempt,
  days,
  defineJob,
  hours,
  type LimitSettings,
  minutes,
  permanent,
  seconds,
} from '../../../lib/index.ts';
import { crashWorker, startLocal } from '../../../lib/local/index.ts';
import {
  countMostStarts,
  createWork,
  defineLimited,
  listStarts,
} from '../../support/limited-job.ts';
import {
  byCustomer,
  describeJob,
  findSemaphoreRows,
  range,
  request,
  submitEach,
  submitList,
  type Task,
  task,
} from '../../support/tasks.ts';
import { createDeployable } from '../scenarios/deployments.ts';

const perHour = (count: number) => defineLimited({ rate: { count, per: hours(1) } });

describe('a deployment that changes a rate', () => {
  it('starts a new job at once after the rate was raised for a backlog, and put back', async () => {
    const { job: call, deploy } = createDeployable(perHour(10));
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, call, 30);
    await local.clock.advance(minutes(10));
    await deploy(local, perHour(3_600));
    await local.clock.advance(minutes(10));
    expect(local.telemetry('job-succeeded')).toHaveLength(30);
    await deploy(local, perHour(10));
    await local.clock.advance(minutes(10));

    await submitEach(local, call, 'bob', [0]);
    await local.clock.advance(seconds(1));

    expect(await describeJob(local, call, 'bob-0')).toBe('succeeded');
  });

  it('reaches a job that waits for a day within an hour, and those behind it', async () => {
    const daily = defineLimited({ rate: { count: 1, per: days(1) } });
    const { job: call, deploy } = createDeployable(daily);
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, call, 5);
    await local.clock.advance(hours(3));
    expect(local.telemetry('job-succeeded')).toHaveLength(1);

    await deploy(local, perHour(60));
    await local.clock.advance(hours(1.1));

    expect(local.telemetry('job-succeeded')).toHaveLength(5);
  });

  it.each(['worker', 'timer'])(
    'sends no job back and forth while only the %s has the new rate',
    async (part) => {
      const { job: call, deployWorker, deployBuiltIns } = createDeployable(perHour(1));
      await using local = await startLocal({ jobs: [call] });
      await submitList(local, call, 2);
      if (part === 'worker') deployWorker(perHour(2));
      else await deployBuiltIns(local, perHour(2));

      await local.runUntilIdle();

      const [first = 0, second] = listStarts(local);
      expect(second).toBe(first + minutes(part === 'worker' ? 30 : 60));
      // The timer may look at the job in each of its runs, which changes the job twice.
      expect((await local.jobs.get(call, 'ada-1'))?.version).toBeLessThan(2 * 60);
    },
  );

  it('no longer holds back the waiting jobs if it removes the limit', async () => {
    const { job: call, deploy } = createDeployable(perHour(60));
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, call, 5);
    await local.clock.advance(seconds(10));

    await deploy(local, defineJob({ name: 'call', input: task, run: async () => {} }));
    await local.runUntilIdle();

    expect(local.telemetry('job-succeeded')).toHaveLength(5);
    expect(countMostStarts(local, seconds(1))).toBe(4);
    expect(await findSemaphoreRows(local)).toEqual([]);
  });
});

describe('a deployment that lowers the limit of a job behind another one in its group', () => {
  async function shipOrders(limit: LimitSettings<Task>) {
    const { seen, run } = createWork();
    const group = { name: 'order', key: byCustomer };
    const reserve = defineJob({
      name: 'reserve',
      input: task,
      group,
      run: (job) => job.sleep('stock', minutes(1)),
    });
    const defineShip = (numbers: LimitSettings<Task>) =>
      defineLimited(numbers, { name: 'ship', group, run });
    await using local = await startLocal({ jobs: [reserve, defineShip(limit)], workers: 20 });
    for (const n of range(20)) {
      await local.jobs.submit(reserve, request(`order${n}`, 0));
      await local.jobs.submit(defineShip({ concurrency: 20 }), request(`order${n}`, 1));
    }
    await local.clock.advance(seconds(90));
    return seen;
  }

  it('runs 2 at once instead of 20', async () => {
    expect(await shipOrders({ concurrency: 2 })).toEqual({ running: 0, most: 2, ended: 20 });
  });

  it('keeps a rate that it adds', async () => {
    const rate = { count: 1, per: minutes(1) };

    expect(await shipOrders({ concurrency: 20, rate })).toMatchObject({ ended: 1 });
  });
});

describe('a deployment that adds a limit', () => {
  const unlimited = (settings = {}) =>
    defineJob({ name: 'call', input: task, run: async (_: Attempt<Task>) => {}, ...settings });

  it.each(['lambda', 'container'] as const)(
    'runs 2 of 100 queued jobs at once in a %s, and counts no failure',
    async (runOn) => {
      const { seen, run } = createWork();
      const call = defineLimited({ concurrency: 2 }, { run, runOn, retry: { maxAttempts: 1 } });
      await using local = await startLocal({ jobs: [call], workers: 10 });
      await submitList(local, unlimited(), 100);

      await local.runUntilIdle();

      expect(seen).toEqual({ running: 0, most: 2, ended: 100 });
      expect(local.telemetry('attempt-failed')).toEqual([]);
      expect(await findSemaphoreRows(local)).toEqual([]);
    },
  );

  it('takes the key from each input, and keeps a rate and the order of a group', async () => {
    const starts: Record<string, [number, number][]> = { ada: [], bob: [] };
    async function run({ input }: Attempt<Task>) {
      starts[input.customer]?.push([input.n, Math.floor((local.clock.now() - start) / minutes(1))]);
    }
    const limit = { key: byCustomer, rate: { count: 1, per: minutes(1) } };
    const call = defineLimited(limit, { group: byCustomer, run });
    await using local = await startLocal({ jobs: [call] });
    const start = local.clock.now();
    for (const customer of ['ada', 'bob'])
      await submitEach(local, unlimited({ group: byCustomer }), customer, range(3));

    await local.runUntilIdle();

    const onePerMinute = range(3).map((n) => [n, n]);
    expect(starts).toEqual({ ada: onePerMinute, bob: onePerMinute });
  });

  it('fails a queued job whose input gives no key, and says why', async () => {
    const call = defineLimited({ key: () => '', concurrency: 1 });
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, unlimited(), 1);

    await local.runUntilIdle();

    expect(await local.jobs.get(call, 'ada-0')).toMatchObject({
      status: 'failed',
      failure: { code: 'limit-key-invalid' },
    });
  });
});

describe.each([
  ['throws', () => Promise.reject(permanent('refused', 'the bank said no'))],
  ['keeps crashing', () => crashWorker()],
])('a deployment that changes onFailure reaches a waiting job that then %s', (_, fail) => {
  const defineBook = (onFailure: 'block' | 'continue') =>
    defineJob({
      name: 'book',
      input: task,
      group: { key: byCustomer, onFailure },
      async run(job) {
        if (job.input.n > 0) return;
        await job.sleep('pause', hours(1));
        await fail();
      },
    });

  it.each([
    ['continue', 'block', 'waiting for group'],
    ['block', 'continue', 'succeeded'],
  ] as const)('from %s to %s', async (before, after, next) => {
    const { job: book, deploy } = createDeployable(defineBook(before));
    await using local = await startLocal({ jobs: [book] });
    await submitEach(local, book, 'ada', [0, 1]);
    await local.clock.advance(minutes(1));

    await deploy(local, defineBook(after));
    await local.clock.advance(hours(4));

    expect(await local.jobs.get(book, 'ada-0')).toMatchObject({ status: 'failed' });
    expect(await describeJob(local, book, 'ada-1')).toBe(next);
  });
});
