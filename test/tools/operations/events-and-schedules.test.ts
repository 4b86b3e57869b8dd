import { describe, expect, it } from 'vitest';
import { hours, minutes, seconds } from '../../../lib/core/time.ts';
import { checkEvents } from '../../../lib/tools/operations/events.ts';
import { applyResend, listLateEvents } from '../../../lib/tools/operations/outbox/late-events.ts';
import { checkSchedules, readSchedules } from '../../../lib/tools/operations/schedules.ts';
import { listTitles, report, startShop } from './queue-shop.ts';

describe('an event that its target does not accept', () => {
  it('is shown with the last error, and a repeated resend publishes it once', async () => {
    await using shop = startShop();
    const { local, source } = shop;
    local.faults.outage('events', seconds(5));
    await local.jobs.submit(report, { key: 'may', input: {} });
    await shop.work();

    expect(listTitles(await checkEvents(source))).toEqual(['The events of 1 job are late']);
    expect(await listLateEvents(source, {}, { caller: 'console' })).toMatchObject({
      items: [{ key: 'may', error: expect.stringContaining('unavailable') }],
    });
    const resend = async () => (await applyResend(source, {}, { caller: 'console' })).kind;
    expect(await resend()).toBe('refused');
    await local.clock.advance(seconds(5));

    expect([await resend(), await resend()]).toEqual(['done', 'unchanged']);
    expect(local.events(report)).toHaveLength(1);
    expect(JSON.stringify(shop.parts.store.rawRows('jobs'))).not.toContain('unavailable');
    expect(await checkEvents(source)).toEqual([]);
  });
});

describe('a schedule', () => {
  it('is shown before its first run, and later with the job of its last run', async () => {
    await using shop = startShop();
    const firstRunTime = shop.local.clock.now() + minutes(30);

    expect(await readSchedules(shop.source)).toMatchObject({
      value: [{ id: 'report/nightly', timeZone: 'UTC', state: 'new', nextRunTime: firstRunTime }],
    });
    await shop.local.clock.advance(minutes(31));

    expect(await readSchedules(shop.source)).toMatchObject({
      value: [
        {
          state: 'on-time',
          nextRunTime: firstRunTime + hours(24),
          lastJob: { status: 'succeeded' },
        },
      ],
    });
  });

  it('needs attention for a lost run, also after the next one, until somebody submits it', async () => {
    await using shop = startShop();
    const { local, source } = shop;
    const runTime = new Date(local.clock.now() + minutes(30)).toISOString();
    await local.clock.advance(minutes(2));
    local.faults.outage('timer', hours(2));
    await local.clock.advance(hours(26));

    expect(listTitles(await checkSchedules(source))).toEqual([
      `The schedule report/nightly has lost its run of ${runTime}`,
    ]);
    await local.jobs.submit(report, { key: `nightly/${runTime}`, input: {} });
    expect(await checkSchedules(source)).toEqual([]);
  });

  it.each([
    ['in a row', 24],
    ['with a good one between them', 48],
  ])('offers each of two lost runs %s', async (_, gap) => {
    await using shop = startShop();
    const { local, source } = shop;
    const first = local.clock.now() + minutes(30);
    await local.clock.advance(minutes(2));
    for (const wait of [gap, 3]) {
      local.faults.outage('timer', hours(2));
      await local.clock.advance(hours(wait));
    }

    for (const runTime of [first, first + hours(gap)]) {
      const key = `nightly/${new Date(runTime).toISOString()}`;
      expect(await checkSchedules(source)).toMatchObject([
        { command: expect.stringContaining(key) },
      ]);
      await local.jobs.submit(report, { key, input: {} });
    }
    expect(await checkSchedules(source)).toEqual([]);
  });

  it('needs attention if it is overdue, unless it was removed from the config', async () => {
    await using shop = startShop();
    await shop.local.clock.advance(minutes(2));
    shop.local.faults.outage('timer', hours(2));
    await shop.local.clock.advance(hours(1));
    const jobs = shop.source.catalog.jobs.map((job) => ({ ...job, schedules: [] }));

    expect(listTitles(await checkSchedules(shop.source))).toEqual([
      'The schedule report/nightly is overdue',
    ]);
    expect(await checkSchedules({ ...shop.source, catalog: { jobs, queues: [] } })).toEqual([]);
  });
});
