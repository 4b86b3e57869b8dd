import { describe, expect, it } from 'vitest';
import { milliseconds } from '../../../lib/core/time.ts';
import { type Duration, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { countMostStarts, defineLimited, listStarts } from '../../support/limited-job.ts';
import { byCustomer, range, request, submitList, task } from '../../support/tasks.ts';
import { print, startMetered } from './helpers.ts';

describe('a rate of 200 a second', () => {
  it('is reached although each request takes 10 ms', async () => {
    const call = defineLimited({ rate: { count: 200, per: seconds(1) } });
    let latency: Duration | undefined;
    await using local = startMetered({ jobs: [call], workers: 50 }, { latency: () => latency });
    await submitList(local, call, 400);
    latency = milliseconds(10);

    await local.runUntilIdle();

    const starts = listStarts(local).slice(100);
    const perSecond = (1_000 * (starts.length - 1)) / (Number(starts.at(-1)) - Number(starts[0]));
    print(`${perSecond.toFixed(1)} starts a second`);
    expect(perSecond).toBeGreaterThanOrEqual(195);
    // A start follows its time by one or two requests, so a few can move into the next second.
    expect(countMostStarts(local, seconds(1))).toBeLessThanOrEqual(204);
  });
});

describe('a topic that is down for hours', () => {
  it('costs about 3,100 requests an hour with 100 groups, whose events arrive in order afterwards', async () => {
    const book = defineJob({ name: 'book', input: task, group: byCustomer, run: async () => {} });
    await using local = startMetered({ jobs: [book] });
    local.faults.outage('events', hours(2));
    const requests = range(200).map((n) => request(`customer${n % 100}`, n));
    await local.jobs.submitMany(book, requests.slice(0, 100));
    await local.clock.advance(minutes(59));
    local.meter.requests = 0;

    await local.clock.advance(hours(1));
    const perHour = local.meter.requests;
    await local.jobs.submitMany(book, requests.slice(100));
    await local.clock.advance(minutes(1 + 6));

    const keys = [...new Set(local.events(book).map(({ job }) => job.key))];
    const findPlace = (n: number) => keys.indexOf(`customer${n % 100}-${n}`);
    const end = Math.max(...local.telemetry('job-succeeded').map(({ at }) => at));
    print(`${perHour} requests an hour, over ${360 - (local.clock.now() - end) / 1_000} s later`);
    expect(perHour).toBeLessThanOrEqual(3_100 * 1.25);
    expect(keys).toHaveLength(200);
    expect(range(100).filter((n) => findPlace(n) > findPlace(n + 100))).toEqual([]);
  });
});

describe('a cancelled parent with more children than the relay can cancel', () => {
  it('starts no child later than 30 seconds after the cancel', async () => {
    const child = defineLimited(
      { concurrency: 10 },
      { run: (job) => job.sleep('work', seconds(3)) },
    );
    const requests = range(1_000).map((n) => request('ada', n));
    const parent = defineJob({
      name: 'parent',
      input: task,
      uses: [child],
      run: async (job) => (await job.all('all', child, requests)).succeeded,
    });
    let latency: Duration | undefined;
    const settings = { jobs: [parent, child], workers: 12 };
    await using local = startMetered(settings, { latency: () => latency });
    await submitList(local, parent, 1);
    await local.clock.advance(seconds(2));
    // This takes as long as 5,000 children at 15 ms a request.
    latency = milliseconds(75);
    const cancelledAt = local.clock.now();

    await local.jobs.cancel(parent, 'ada-0');
    await local.clock.advance(minutes(1));

    const lastStart = Number(listStarts(local).at(-1)) - cancelledAt;
    print(`the last child started ${lastStart / 1_000} s after the cancel`);
    // The relay stops after 5 seconds.
    expect(lastStart).toBeGreaterThan(seconds(5));
    expect(lastStart).toBeLessThanOrEqual(seconds(30));
    expect(await local.jobs.list(child, { status: 'waiting' }).toArray()).toEqual([]);
  });
});

describe('1,000 waits that end in the same minute', () => {
  const remind = defineJob({ name: 'remind', input: task, run: async () => {} });

  /** The waits end from 5:01 on, 50 ms apart. */
  async function startReminders(count: number) {
    const local = startMetered({ jobs: [remind], workers: 10 });
    const times = range(count).map((n) => local.clock.now() + seconds(301) + n * 50);
    const requests = times.map((time, n) => ({ ...request('ada', n), startAt: new Date(time) }));
    await local.jobs.submitMany(remind, requests);
    await local.clock.advance(seconds(235));
    return Object.assign(local, { times });
  }

  it('each end within a second of their time, and the timer reads none of their rows', async () => {
    await using local = await startReminders(1_000);
    const { store, wakeUpQueue } = local.parts;
    const { read } = store;
    let reads = 0;
    store.read = (table, key) => {
      reads += 1;
      return read(table, key);
    };
    const send = wakeUpQueue.send.bind(wakeUpQueue);
    const woken = new Set<string>();
    wakeUpQueue.send = (message) => {
      woken.add(JSON.parse(message.body).id);
      return send(message);
    };

    await local.clock.advance(seconds(65.5));
    expect([woken.size, reads]).toEqual([1_000, 0]);
    await local.clock.advance(minutes(1));

    const delays = listStarts(local).map((time, n) => time - Number(local.times[n]));
    print(`the latest wait ended ${Math.max(...delays)} ms after its time`);
    expect(delays).toHaveLength(1_000);
    expect(delays.filter((delay) => delay < 0 || delay > seconds(1))).toEqual([]);
  });

  it('end in the timer’s next run if the queue of wake-ups is broken', async () => {
    await using local = await startReminders(1_000);
    local.parts.wakeUpMapping.stop();

    await local.clock.advance(seconds(65 + 61));

    expect(local.telemetry('job-succeeded')).toHaveLength(1_000);
  });
});
