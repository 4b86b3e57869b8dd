import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  allowSchedules,
  days,
  declareJob,
  defineJob,
  hours,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { defineReport, input, listSkips, request } from './dynamic-helpers.ts';

describe('a dynamic schedule', () => {
  it('runs in its own time zone, on time, and shows its last and its next run', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const saved = await local.jobs.schedule(report, {
      ...request('ada', '30 2 * * *'),
      timeZone: 'Europe/Berlin',
    });
    await local.jobs.schedule(report, request('bob', '30 2 * * *'));
    await local.clock.advance(days(1));

    const firstRun = Date.parse('2026-01-01T01:30Z');
    const lastJobKey = '@ada/2026-01-01T01:30:00.000Z';
    expect(runs).toEqual(['ada 01T01:30', 'bob 01T02:30']);
    expect(saved).toEqual({
      ...request('ada', '30 2 * * *'),
      timeZone: 'Europe/Berlin',
      nextRunAt: firstRun,
      skippedRuns: 0,
    });
    expect(await local.jobs.getSchedule(report, 'ada')).toEqual({
      ...saved,
      nextRunAt: firstRun + days(1),
      lastJobKey,
    });
    expect(await local.jobs.get(report, lastJobKey)).toMatchObject({ submittedAt: firstRun });
    expect(await local.jobs.getSchedule(report, 'eve')).toBeUndefined();
  });

  it.each([
    ['forward', '2026-03-28T12:00Z', ['ada 29T01:00', 'ada 30T00:30']],
    ['back', '2026-10-24T12:00Z', ['ada 25T00:30', 'ada 26T01:30']],
  ])('runs once in the night in which the clocks go %s', async (_, now, expected) => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report], now: new Date(now) });
    await local.jobs.schedule(report, {
      ...request('ada', '30 2 * * *'),
      timeZone: 'Europe/Berlin',
    });
    await local.clock.advance(days(2));

    expect(runs).toEqual(expected);
  });

  it('gets one job for each run, despite crashes, lost responses and lost messages', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const shops = Array.from({ length: 60 }, (_, index) => `shop-${index}`);
    for (const shop of shops) await local.jobs.schedule(report, request(shop, '10 0 * * *'));
    await local.clock.advance(seconds(570));
    local.faults.outage('sqs', minutes(2));
    local.faults.crash({ at: 'submit', when: 'before', nth: 5 });
    local.faults.crash({ at: 'submit', when: 'after', nth: 30 });
    local.faults.loseResponse('submit');
    await local.clock.advance(minutes(20));

    expect(runs.toSorted()).toEqual(shops.map((shop) => `${shop} 01T00:10`).toSorted());
    expect(local.triggeredFaults().length).toBeGreaterThanOrEqual(3);
  });

  it('for every minute is late only at its first run', async () => {
    const { report } = defineReport();
    // The function `schedules` then runs 40 seconds after each whole minute.
    await using local = await startLocal({ jobs: [report], now: new Date('2026-01-01T00:00:40Z') });
    await local.clock.advance(seconds(5));
    await local.jobs.schedule(report, request('ada', '* * * * *'));
    await local.clock.advance(minutes(4));

    const delays = local.telemetry('job-submitted').map(({ at }) => at % minutes(1));
    expect(delays).toEqual([seconds(40), 0, 0, 0]);
  });

  it('skips a run while its own job is unfinished, even if it was removed and created again', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const slow = request('slow', '10 * * * *', { minutes: 80 });
    await local.jobs.schedule(report, slow);
    await local.jobs.schedule(report, request('fast', '20 * * * *'));
    await local.clock.advance(minutes(30));
    await local.jobs.unschedule(report, 'slow');
    await local.jobs.schedule(report, slow);
    await local.clock.advance(minutes(105));

    expect(runs).toEqual(['slow 01T00:10', 'fast 01T00:20', 'fast 01T01:20', 'slow 01T02:10']);
    expect(listSkips(local)).toEqual(['report/@slow 1 overlap']);
    expect(await local.jobs.getSchedule(report, 'slow')).toMatchObject({ skippedRuns: 1 });
  });

  it('queues a run behind its own previous run only, whatever its key is', async () => {
    const { report, runs } = defineReport({ overlap: 'queue' });
    await using local = await startLocal({ jobs: [report] });
    const key = `${'ü/'.repeat(160)}\n`;
    await local.jobs.schedule(report, {
      ...request('slow', '10 0,1 * * *', { minutes: 150 }),
      key,
    });
    await local.jobs.schedule(report, request('fast', '20 1 * * *'));
    await local.clock.advance(hours(6));

    expect(runs).toEqual(['slow 01T00:10', 'fast 01T01:20', 'slow 01T01:10']);
  });

  it.each([
    ['skip', ['ada 01T03:10'], ['report/@ada 2 late', 'report/@ada 1 missed']],
    ['queue', ['ada 01T02:10', 'ada 01T03:10'], ['report/@ada 2 late']],
  ] as const)("catches up after an outage with '%s'", async (overlap, expectedRuns, skips) => {
    const { report, runs } = defineReport({ overlap, catchUp: hours(2) });
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '10 * * * *'));
    local.faults.outage('timer', minutes(210));
    await local.clock.advance(hours(4));

    expect(runs).toEqual(expectedRuns);
    expect(listSkips(local)).toEqual(skips);
    expect(local.telemetry('engine-late')).toMatchObject([{ oldest: minutes(200) }]);
  });

  it("doesn't affect the others if its row is damaged", async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '10 0 * * *'));
    const [{ pk, sk } = {}] = await Array.fromAsync(local.backend.store.scan('jobs'));
    const key = { pk: String(pk), sk: String(sk) };
    const set = { timeZone: 'Nowhere' };
    await local.backend.store.commit([{ table: 'jobs', key, when: [], kind: 'update', set }]);
    await local.jobs.schedule(report, request('bob', '10 0 * * *'));
    await local.clock.advance(minutes(11));

    expect(runs).toEqual(['bob 01T00:10']);
    expect(local.telemetry('timer-failed')[0]).toMatchObject({ subject: 'report/@ada' });
  });

  it('keeps running if the schema drops a field, and loses its runs loudly if the input no longer fits', async () => {
    const dynamicSchedules = allowSchedules({ overlap: 'skip' });
    const older = declareJob({ name: 'report', input: v.any(), dynamicSchedules });
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    const cron = '10 0 * * *';
    await local.jobs.schedule(older, { key: 'ada', cron, input: { shop: 'ada', format: 'csv' } });
    await local.jobs.schedule(older, { key: 'bob', cron, input: { shop: 7 } });
    await local.clock.advance(hours(1));

    expect(runs).toEqual(['ada 01T00:10']);
    expect(listSkips(local)).toEqual(['report/@bob 1 input-invalid']);
  });

  it('is waited for by runUntilIdle only while it is overdue', async () => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('ada', '10 0 * * *'));
    await local.runUntilIdle();
    expect(runs).toEqual([]);

    local.faults.outage('timer', minutes(20));
    await local.clock.advance(minutes(15));
    await local.runUntilIdle();

    expect(runs).toEqual(['ada 01T00:10']);
  });
});

describe('job.scheduledAt', () => {
  it.each([
    ['nightly/2026-01-01T01:30:00.000Z', '01T01:30'],
    ['@a/b/2026-01-01T01:30:00.000Z', '01T01:30'],
    ['a/b/2026-01-01T01:30:00.000Z', undefined],
    ['nightly/2026-02-30T01:30:00.000Z', undefined],
    ['2026-01-01T01:30:00.000Z', undefined],
  ])('of the job key %s is %s', async (key, expected) => {
    const { report, runs } = defineReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.submit(report, { key, input: { shop: 'ada' } });
    await local.runUntilIdle();

    expect(runs).toEqual([`ada ${expected}`]);
  });
});

it('job.submittedAt stays the same when a job starts late and runs again', async () => {
  const times: string[] = [];
  const nap = defineJob({
    name: 'nap',
    input,
    async run(job) {
      times.push(job.submittedAt.toISOString());
      await job.sleep('nap', days(1));
    },
  });
  await using local = await startLocal({ jobs: [nap] });
  const startAt = new Date('2026-01-03T00:00Z');
  await local.jobs.submit(nap, { key: 'ada', input: { shop: 'ada' }, startAt });
  await local.clock.advance(days(4));

  expect(times).toEqual(['2026-01-01T00:00:00.000Z', '2026-01-01T00:00:00.000Z']);
});

describe('the setting dynamicSchedules', () => {
  const basics = { name: 'report', input, async run() {} };

  it.each([
    [{}, 'schedule-invalid', "Use 'skip' only if"],
    [undefined, 'schedule-invalid', 'needs the setting "overlap"'],
    [{ overlap: 'allow' }, 'schedule-invalid', "Use 'skip' or 'queue'"],
    [{ overlap: 'skip', catchUp: 5 }, 'schedule-invalid', 'at least minutes(1)'],
    [{ overlap: 'skip', cron: '* * * * *' }, 'setting-unknown', '"cron"'],
  ])('refuses %j', (settings, code, text) => {
    expect(() => allowSchedules(settings as never)).toThrow(
      expect.objectContaining({ code, message: expect.stringContaining(text) }),
    );
  });

  it('must come from allowSchedules', () => {
    // @ts-expect-error
    const define = () => defineJob({ ...basics, dynamicSchedules: { overlap: 'skip' } });

    expect(define).toThrow('must be the result of allowSchedules');
  });

  it('needs a catchUp below the retention', async () => {
    const dynamicSchedules = allowSchedules({ overlap: 'queue', catchUp: days(2) });
    const report = defineJob({ ...basics, dynamicSchedules, retention: days(1) });

    await expect(startLocal({ jobs: [report] })).rejects.toThrow(
      "shorter than the job's retention",
    );
  });
});
