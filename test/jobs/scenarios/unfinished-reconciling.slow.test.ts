import { describe, expect, it, vi } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import {
  type Attempt,
  days,
  defineConsumer,
  defineJob,
  hours,
  type JobSettings,
  minutes,
  permanent,
  seconds,
} from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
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
import { startMetered } from './helpers.ts';

const defineBook = (settings: Partial<JobSettings<string, Task, Task, void>> = {}) =>
  defineJob({ name: 'book', input: task, group: byCustomer, run: async () => {}, ...settings });

const book = defineBook();

/** Lists the events in the order of their first publication, such as `ada-0 succeeded`. */
const listEvents = (local: LocalEnvironment) => [
  ...new Set(local.events(book).map(({ job, type }) => `${job.key} ${type.split('.')[1]}`)),
];

const listSuccesses = (count: number) => range(count).map((n) => `ada-${n} succeeded`);

async function failFirstAttempt({ key, generation }: Attempt<Task>) {
  if (key === 'ada-0' && generation === 1) throw permanent('refused', 'the bank said no');
}

describe('a group whose topic fails', () => {
  it.each(['lambda', 'container'] as const)(
    'for 1.5 seconds goes on within seconds in a %s, and its consumer gets 14 events in order',
    async (runOn) => {
      const seen: string[] = [];
      const slow = defineBook({ runOn, run: (job) => job.sleep('work', seconds(1)) });
      const ledger = defineConsumer({
        name: 'ledger',
        events: slow,
        handle: async ({ job }) => void seen.push(job.key),
      });
      await using local = await startLocal({ jobs: [slow], consumers: [ledger] });
      await submitList(local, slow, 14);
      await local.clock.advance(seconds(2.5));

      local.faults.outage('events', seconds(1.5));
      await local.clock.advance(seconds(20));

      expect(local.telemetry('publish-delayed')).not.toEqual([]);
      expect(seen).toEqual(range(14).map((n) => `ada-${n}`));
    },
  );

  it('keeps its order if the topic rejects its events for 3 hours', async () => {
    await using local = startMetered({ jobs: [book] });
    const topic = local.parts.sqs.events;
    const reject = () => {
      throw permanent('too-large', 'the message is too large');
    };
    Object.assign(topic, { send: reject });
    await submitList(local, book, 5);
    await local.clock.advance(hours(3));
    expect(local.telemetry('job-succeeded')).toHaveLength(1);

    Reflect.deleteProperty(topic, 'send');
    await local.clock.advance(minutes(6));

    expect(local.telemetry('event-rejected').length).toBeGreaterThan(3 * 10);
    expect(listEvents(local)).toEqual(listSuccesses(5));
  });

  it('frees the slot of its limit meanwhile, and lets a parent go on', async () => {
    const limited = defineBook({ limit: { concurrency: 1, rate: { count: 1, per: seconds(5) } } });
    const requests = ['ada', 'bob', 'eve'].map((customer) => request(customer, 0));
    const parent = defineJob({
      name: 'parent',
      input: task,
      uses: [limited],
      run: async (job) => (await job.all('all', limited, requests)).succeeded,
    });
    await using local = await startLocal({ jobs: [parent, limited] });
    local.faults.outage('events', hours(1));
    await submitList(local, parent, 1);
    await local.clock.advance(seconds(1));
    await submitEach(local, limited, 'ada', [1]);

    await local.clock.advance(seconds(15));

    expect(await local.jobs.get(parent, 'ada-0')).toMatchObject({ output: 3 });
    expect(await describeJob(local, limited, 'ada-1')).toBe('waiting for group');
  });

  it.each([
    ['continue', 'retry', ['ada-0 failed', 'ada-1 succeeded', 'ada-0 succeeded']],
    ['block', 'retry', ['ada-0 failed', 'ada-0 succeeded', 'ada-1 succeeded']],
    ['block', 'cancel', ['ada-0 failed', 'ada-0 cancelled', 'ada-1 succeeded']],
  ] as const)(
    'keeps its order with onFailure "%s" and a %s of its failed job meanwhile',
    async (onFailure, action, events) => {
      const failing = defineBook({ group: { key: byCustomer, onFailure }, run: failFirstAttempt });
      await using local = await startLocal({ jobs: [failing] });
      local.faults.outage('events', minutes(20));
      await submitList(local, failing, 2);
      await local.clock.advance(minutes(2));

      await local.jobs[action](failing, 'ada-0');
      await local.clock.advance(minutes(10));
      expect(await describeJob(local, failing, 'ada-1')).toBe('waiting for group');
      await local.runUntilIdle();

      expect(listEvents(local)).toEqual(events);
      expect(await findSemaphoreRows(local)).toEqual([]);
    },
  );

  it('for longer than the retention loses neither the event nor the group lock', async () => {
    const brief = defineBook({ retention: days(1) });
    await using local = await startLocal({ jobs: [brief] });
    local.faults.outage('events', hours(26));
    await submitList(local, brief, 2);

    await local.clock.advance(hours(26.1));

    expect(listEvents(local)).toEqual(listSuccesses(2));
  });

  it('goes on although somebody tries to erase the job whose event it waits for', async () => {
    await using local = await startLocal({ jobs: [book] });
    local.faults.outage('events', minutes(20));
    await submitList(local, book, 2);
    await local.clock.advance(minutes(2));

    const erasing = eraseJob(local.backend, createJobId('book', 'ada-0'), { reason: 'asked' });
    await expect(erasing).rejects.toMatchObject({
      code: 'events-unpublished',
    });
    await local.runUntilIdle();

    expect(listEvents(local)).toEqual(listSuccesses(2));
  });
});

describe('a topic that is down for hours', () => {
  it('costs four wake-ups for each job, all in the first 2 minutes', async () => {
    await using local = startMetered({ jobs: [book] });
    const { wakeUpQueue } = local.parts;
    const start = local.clock.now();
    const times: number[] = [];
    const send = wakeUpQueue.send.bind(wakeUpQueue);
    wakeUpQueue.send = (message) => {
      times.push((JSON.parse(message.body).wakeAt - start) / 1_000);
      return send(message);
    };
    local.faults.outage('events', hours(3));
    await submitList(local, book, 2);

    await local.clock.advance(hours(3));

    // The relay comes half a second after the job's end, and each delay is twice the time since that end.
    expect(times).toEqual([2.5, 7, 20.5, 61]);
  });

  it('costs a few wake-ups for each sleep of a retried job whose failure is unpublished', async () => {
    const poll = defineBook({
      group: { key: byCustomer, onFailure: 'block' },
      async run(job) {
        await failFirstAttempt(job);
        for (const n of range(6)) await job.sleep(`pause-${n}`, seconds(15));
      },
    });
    await using local = startMetered({ jobs: [poll] });
    const send = vi.spyOn(local.parts.wakeUpQueue, 'send');
    local.faults.outage('events', hours(3));
    await submitEach(local, poll, 'ada', [0]);
    await local.clock.advance(minutes(2));
    send.mockClear();

    await local.jobs.retry(poll, 'ada-0');
    await local.clock.advance(seconds(85));

    expect(await describeJob(local, poll, 'ada-0')).toBe('waiting for time');
    expect(send.mock.calls.length).toBeLessThanOrEqual(6 * 3);
  });
});
