import {
  type Duration,
  defineJob,
  hours,
  type Job,
  minutes,
  seconds,
  unavailable,
} from 'lanekeeper';
import { crashWorker, type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { range, request, submitEach, task } from '../support/tasks.ts';

const createRequests = (count: number) => range(count).map((n) => request('ada', n));

const countSuccesses = (local: LocalEnvironment, job: Job) =>
  local.events(job).filter(({ type }) => type.endsWith('.succeeded')).length;

describe('240 jobs of 2 seconds under a limit of 5, of which six run out of memory', () => {
  it.each([
    { timeout: 1, batchSize: 10, bound: 35 },
    { timeout: 15, batchSize: 10, bound: 140 },
    { timeout: 15, batchSize: 1, bound: 22 },
  ])(
    'have the healthy ones done in $bound minutes, with a timeout of $timeout and batches of $batchSize',
    async ({ timeout, batchSize, bound }) => {
      const report = defineJob({
        name: 'report',
        input: task,
        timeout: minutes(timeout),
        limit: { concurrency: 5 },
        async run(job) {
          await local.clock.sleep(seconds(1));
          if (job.input.n % 40 === 20) await crashWorker();
          await local.clock.sleep(seconds(1));
        },
      });
      await using local: LocalEnvironment = await startLocal({
        jobs: [report],
        workers: 50,
        batchSize,
      });
      await local.jobs.submitMany(report, createRequests(240));

      await local.clock.advance(minutes(bound));

      expect(countSuccesses(local, report)).toBe(234);
    },
  );
});

describe('nine jobs of 4 hours in one container', () => {
  /** Each job has `parts` steps. A tenth kills the process after a minute, `kills` times. */
  async function startEncoding(parts: number, kills: number) {
    const encode = defineJob({
      name: 'encode',
      input: task,
      runOn: 'container',
      timeout: hours(11),
      async run(job) {
        if (job.input.n === 0) {
          await local.clock.sleep(minutes(1));
          if (job.generation <= kills) await crashWorker();
          return;
        }
        for (const part of range(parts))
          await job.step(`part-${part}`, () => local.clock.sleep(hours(4 / parts)));
      },
    });
    const local: LocalEnvironment = await startLocal({ jobs: [encode], workers: 1 });
    await local.jobs.submitMany(encode, createRequests(10));
    return { ...local, encode };
  }

  it.each([24, 1])(
    'run side by side after a tenth has killed it twice, with %i steps each',
    async (parts) => {
      await using local = await startEncoding(parts, 2);

      await local.clock.advance(hours(4.5));

      expect(countSuccesses(local, local.encode)).toBe(10);
    },
  );

  it('all succeed within 8 hours beside a tenth that never stops killing it, if they save steps', async () => {
    await using local = await startEncoding(24, Number.POSITIVE_INFINITY);

    await local.clock.advance(hours(8));

    expect(countSuccesses(local, local.encode)).toBe(9);
    expect(await local.jobs.get(local.encode, 'ada-0')).toMatchObject({ status: 'failed' });
  });
});

describe('a job in a container', () => {
  it('runs once although DynamoDB is down for 10 minutes, six times', async () => {
    const encode = defineJob({
      name: 'encode',
      input: task,
      runOn: 'container',
      timeout: hours(11),
      run: (): Promise<void> => local.clock.sleep(hours(3)),
    });
    await using local: LocalEnvironment = await startLocal({ jobs: [encode] });
    await submitEach(local, encode, 'ada', [0]);

    for (const n of range(6)) {
      // Each outage ends at another second, so that the timer sometimes comes before the next renewal.
      await local.clock.advance(seconds(15 * 60 + 10 + n));
      local.faults.outage('dynamodb', minutes(10));
      await local.clock.advance(minutes(10));
    }
    await local.runUntilIdle();

    expect(local.telemetry('job-claimed')).toHaveLength(1);
    expect(local.telemetry('job-crashed')).toEqual([]);
    expect(countSuccesses(local, encode)).toBe(1);
  });
});

describe('jobs whose partner is down', () => {
  it.each<[string, Duration, Duration]>([
    ['a minute after an outage of 3 minutes', minutes(3), minutes(1)],
    ['15 minutes after an outage of an hour', hours(1), minutes(15)],
    ['30 minutes after an outage of 6 hours', hours(6), minutes(30)],
  ])('go on within %s', async (_, outage, delay) => {
    let isDown = true;
    const call = defineJob({
      name: 'call',
      input: task,
      async run() {
        if (isDown) throw unavailable('partner-down', '503');
      },
    });
    await using local = await startLocal({ jobs: [call] });
    await local.jobs.submitMany(call, createRequests(10));
    await local.clock.advance(outage);

    isDown = false;
    await local.clock.advance(delay);

    expect(countSuccesses(local, call)).toBe(10);
  });
});
