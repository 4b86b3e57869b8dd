import { type Attempt, hours, minutes, seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { createWork, defineLimited } from '../support/limited-job.ts';
import {
  byCustomer,
  describeJob,
  findSemaphoreRows,
  range,
  request,
  submitEach,
  submitList,
  type Task,
} from '../support/tasks.ts';

describe('a limit', () => {
  it('lets as many jobs run at once as it says, across the job names that share it', async () => {
    const { seen, run } = createWork();
    const limit = { name: 'bank', concurrency: 3 };
    const pay = defineLimited(limit, { name: 'pay', run });
    const refund = defineLimited(limit, { name: 'refund', run, group: byCustomer });
    await using local = await startLocal({ jobs: [pay, refund], workers: 5 });
    await submitEach(local, pay, 'ada', range(10));
    for (const n of range(10)) await local.jobs.submit(refund, request(`customer${n % 4}`, n));

    await local.runUntilIdle();

    expect(seen).toEqual({ running: 0, most: 3, ended: 20 });
    expect(await findSemaphoreRows(local)).toEqual([]);
  });

  it.each([seconds(0.25), seconds(20), minutes(5)])(
    'spaces the starts of a rate evenly, %d ms apart',
    async (interval) => {
      const call = defineLimited({ rate: { count: 4, per: (4 * interval) as typeof interval } });
      await using local = await startLocal({ jobs: [call] });
      await submitEach(local, call, 'ada', range(6));

      await local.runUntilIdle();

      const starts = local.telemetry('job-claimed').map(({ at }) => at);
      expect(starts.map((at) => at - Number(starts[0]))).toEqual(range(6).map((n) => n * interval));
    },
  );
});

describe('a slot of a limit', () => {
  /** It takes 3.3 minutes, so it needs four invocations. */
  async function importFile(job: Attempt<Task>) {
    for (const part of range(20))
      await job.step(`part-${part}`, ({ signal }) => clock.sleep(seconds(10), signal));
  }
  let clock: LocalEnvironment['clock'];

  it('stays with a job that only runs out of time, so the first of 40 imports ends after 3.4 minutes', async () => {
    const call = defineLimited({ concurrency: 2 }, { run: importFile });
    await using local = await startLocal({ jobs: [call] });
    clock = local.clock;
    await submitList(local, call, 40);

    await local.clock.advance(minutes(3.4 * 1.25));

    expect(local.telemetry('job-succeeded')).toHaveLength(2);
    expect(new Set(local.telemetry('job-claimed').map(({ job }) => job)).size).toBe(4);
  });

  it.each(['cancel', 'retry'] as const)(
    'is not lost in a %s of a job between two of its invocations',
    async (action) => {
      const limit = { concurrency: 1, rate: { count: 1, per: seconds(10) } };
      const call = defineLimited(limit, { run: importFile });
      await using local = await startLocal({ jobs: [call] });
      clock = local.clock;
      await submitList(local, call, 2);
      while ((await describeJob(local, call, 'ada-0')) !== 'waiting for retry')
        await local.clock.advance(seconds(1));

      await local.jobs[action](call, 'ada-0');
      await local.runUntilIdle();

      expect(await describeJob(local, call, 'ada-1')).toBe('succeeded');
      expect(await findSemaphoreRows(local)).toEqual([]);
    },
  );

  it('is free while its job sleeps', async () => {
    const call = defineLimited(
      { concurrency: 1 },
      {
        async run(job) {
          if (job.input.n === 0) await job.sleep('pause', hours(1));
        },
      },
    );
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', range(2));

    await local.runUntilIdle();

    expect(await describeJob(local, call, 'ada-0')).toBe('waiting for time');
    expect(await describeJob(local, call, 'ada-1')).toBe('succeeded');
  });
});
