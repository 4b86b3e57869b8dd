import { type Attempt, hours, minutes, permanent, seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { countMostStarts, defineLimited, listStarts } from '../support/limited-job.ts';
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

const tenAMinute = { rate: { count: 10, per: minutes(1) } };
const oneAnHour = { rate: { count: 1, per: hours(1) } };

async function expectAllEnded(local: LocalEnvironment, count: number): Promise<void> {
  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  expect(local.telemetry('job-succeeded')).toHaveLength(count);
  expect(await findSemaphoreRows(local)).toEqual([]);
}

describe('a rate of 10 a minute', () => {
  it.each(['dynamodb', 'timer', 'sqs', 'lambda', 'stream'] as const)(
    'starts at most 10 jobs in any minute, also after an outage of %s',
    async (service) => {
      const call = defineLimited(tenAMinute);
      await using local = await startLocal({ jobs: [call], workers: 10 });
      await submitList(local, call, 40);
      await local.clock.advance(minutes(1));

      local.faults.outage(service, minutes(10));

      await expectAllEnded(local, 40);
      expect(countMostStarts(local, minutes(1))).toBe(10);
    },
  );

  it.each(['before', 'after'] as const)(
    'holds if a worker crashes just %s a claim, which stops the other jobs for at most 5 minutes',
    async (when) => {
      const call = defineLimited(tenAMinute);
      await using local = await startLocal({ jobs: [call] });
      local.faults.crash({ at: 'claim', when, nth: 3 });
      await submitList(local, call, 20);

      await expectAllEnded(local, 20);

      const starts = listStarts(local);
      const gaps = starts.slice(1).map((time, i) => time - Number(starts[i]));
      expect(local.triggeredFaults()).toHaveLength(1);
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(seconds(6));
      expect(Math.max(...gaps)).toBeLessThanOrEqual(minutes(5));
    },
  );

  it('holds in containers, also if one shuts down', async () => {
    const call = defineLimited(tenAMinute, { runOn: 'container' });
    await using local = await startLocal({ jobs: [call] });
    local.faults.shutdown({ at: 'claim', when: 'before', nth: 3 });
    await submitList(local, call, 20);

    await expectAllEnded(local, 20);

    expect(countMostStarts(local, minutes(1))).toBe(10);
  });

  it('counts retries, and keeps the order of groups', async () => {
    const order: string[] = [];
    async function run({ key, generation }: Attempt<Task>) {
      if (generation === 1) throw new Error('not yet');
      order.push(key);
    }
    const call = defineLimited(tenAMinute, { group: byCustomer, run });
    await using local = await startLocal({ jobs: [call] });
    for (const customer of 'abcd') await submitEach(local, call, customer, range(3));

    await expectAllEnded(local, 12);

    expect([listStarts(local).length, countMostStarts(local, minutes(1))]).toEqual([24, 10]);
    for (const name of 'abcd')
      expect(order.filter((key) => key.startsWith(name))).toEqual(
        range(3).map((n) => `${name}-${n}`),
      );
  });

  it('gives no start to the duplicate of a job message', async () => {
    const call = defineLimited(tenAMinute);
    await using local = await startLocal({ jobs: [call] });
    local.faults.deliverTwice('job-call.fifo');
    await submitList(local, call, 1);
    await local.runUntilIdle();
    const now = local.clock.now();

    await submitEach(local, call, 'bob', [0]);

    await expectAllEnded(local, 2);
    expect(local.telemetry('message-repeated')).toHaveLength(1);
    expect(listStarts(local)[1]).toBe(Math.max(now, Number(listStarts(local)[0]) + seconds(6)));
  });
});

describe('a rate with a backlog', () => {
  it('of 60 an hour lets a job go on within 2 minutes after a sleep of 15 seconds', async () => {
    async function run(job: Attempt<Task>) {
      if (job.key === 'bob-0') await job.sleep('pause', seconds(15));
    }
    const call = defineLimited({ rate: { count: 60, per: hours(1) } }, { run });
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'bob', [0]);
    await local.clock.advance(seconds(1));
    await submitList(local, call, 30);

    await local.clock.advance(minutes(2));

    expect(await describeJob(local, call, 'bob-0')).toBe('succeeded');
  });

  it('leaves all but one of 30 simultaneous submissions on the waiting list', async () => {
    const call = defineLimited(oneAnHour);
    await using local = await startLocal({ jobs: [call] });

    await Promise.all(range(30).map((n) => local.jobs.submit(call, request('ada', n))));
    await local.clock.advance(minutes(1));

    const states = await Promise.all(range(30).map((n) => describeJob(local, call, `ada-${n}`)));
    expect(states.filter((state) => state !== 'waiting for limit').toSorted()).toEqual([
      'succeeded',
      'waiting for rate',
    ]);
  });
});

describe('a rate of one an hour', () => {
  it('starts a new job in the next hour after 29 waiting jobs were cancelled one by one', async () => {
    const call = defineLimited(oneAnHour);
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, call, 30);
    for (const n of range(29)) {
      await local.clock.advance(seconds(5));
      await local.jobs.cancel(call, `ada-${n + 1}`);
    }

    await submitEach(local, call, 'bob', [0]);

    await expectAllEnded(local, 2);
    const [first = 0, second] = listStarts(local);
    expect(second).toBe(first + hours(1));
  });

  it('holds for a job that an operator retries, and goes on after a waiting one was cancelled', async () => {
    async function run({ key, generation }: Attempt<Task>) {
      if (key === 'ada-0' && generation === 1) throw permanent('refused', 'the partner said no');
    }
    const call = defineLimited(oneAnHour, { run });
    await using local = await startLocal({ jobs: [call] });
    await submitList(local, call, 3);
    await local.clock.advance(minutes(1));

    await local.jobs.retry(call, 'ada-0');
    await local.jobs.cancel(call, 'ada-1');

    await expectAllEnded(local, 2);
    expect(countMostStarts(local, hours(1))).toBe(1);
  });
});
