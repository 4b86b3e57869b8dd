// Runs the examples of "Let each tenant choose its time", and checks its advice.

import { days, defineQueue, hours, type Job } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { loadExample, serve } from './examples.ts';

type NightlyExport = Job<string, { shopId: string }>;
type ExportSettings = { chooseExportTime(shopId: string, form: unknown): Promise<Date> };

/** Starts the guide's app for one test, at midnight UTC on 1 January 2026. */
async function startApp() {
  const { nightlyExport } = loadExample<{ nightlyExport: NightlyExport }>('nightly-export.ts');
  const settings = defineQueue({
    name: 'settings',
    schema: z.object({ key: z.string(), cron: z.string().optional() }),
    uses: [nightlyExport],
    async handle({ body: { key, cron } }, { done }) {
      if (cron === undefined) return done({ writes: [{ unschedule: nightlyExport, key }] });
      const input = { shopId: key };
      return done({ writes: [{ schedule: nightlyExport, key, cron, timeZone: 'UTC', input }] });
    },
  });
  const local = await startLocal({ jobs: [nightlyExport], queues: [settings] });
  onTestFinished(() => local[Symbol.asyncDispose]());

  const exported: string[] = [];
  serve(async (_, init) => {
    const { shopId, until } = JSON.parse(String(init?.body));
    exported.push(`${shopId} ${until.slice(5, 16)}`);
    return Response.json({ id: shopId });
  });
  const { chooseExportTime } = loadExample<ExportSettings>('export-settings.ts', local);
  return { local, nightlyExport, settings, exported, chooseExportTime };
}

describe('"Let each tenant choose its time"', () => {
  it("exports each shop at its own time, until the shop's schedule is removed", async () => {
    const { local, nightlyExport, exported, chooseExportTime } = await startApp();

    const firstRun = await chooseExportTime('shop-7', { hour: 2, timeZone: 'Europe/Berlin' });
    await chooseExportTime('shop-8', { hour: 9, timeZone: 'Asia/Kathmandu' });
    await local.clock.advance(hours(4));
    const listed = await local.jobs.listSchedules(nightlyExport, { tenant: 'shop-7' }).toArray();
    await local.jobs.unschedule(nightlyExport, 'shop-7');
    await local.clock.advance(days(1));

    expect(firstRun).toEqual(new Date('2026-01-01T01:00Z'));
    expect(listed).toMatchObject([{ lastJobKey: '@shop-7/2026-01-01T01:00:00.000Z' }]);
    expect(exported).toEqual(['shop-7 01-01T01:00', 'shop-8 01-01T03:15', 'shop-8 01-02T03:15']);
  });

  it('refuses a bad hour or time zone, and keeps the saved schedule', async () => {
    const { local, nightlyExport, chooseExportTime } = await startApp();
    const choose = (hour: unknown, timeZone: string) => chooseExportTime('ada', { hour, timeZone });
    await choose(2, 'UTC');

    await expect(choose('*', 'UTC')).rejects.toThrow(z.ZodError);
    await expect(choose(3, 'Europe/Berlni')).rejects.toMatchObject({ code: 'schedule-invalid' });

    expect(await local.jobs.getSchedule(nightlyExport, 'ada')).toMatchObject({ cron: '0 2 * * *' });
  });

  it('exports twice or not at all on the day on which a shop changes its time', async () => {
    const { local, exported, chooseExportTime } = await startApp();
    const choose = (shopId: string, hour: number) =>
      chooseExportTime(shopId, { hour, timeZone: 'UTC' });

    await Promise.all([choose('ada', 1), choose('bob', 3)]);
    await local.clock.advance(hours(2));
    await Promise.all([choose('ada', 3), choose('bob', 1)]);
    await local.clock.advance(hours(21));

    expect(exported).toEqual(['ada 01-01T01:00', 'ada 01-01T03:00']);
  });

  it('creates and removes a schedule in writes', async () => {
    const { local, settings, exported } = await startApp();

    await local.queue(settings).send({ key: 'ada', cron: '0 * * * *' }, { group: 'ada' });
    await local.clock.advance(hours(1.5));
    await local.queue(settings).send({ key: 'ada' }, { group: 'ada' });
    await local.clock.advance(hours(2));

    expect(exported).toEqual(['ada 01-01T01:00']);
  });

  it('gives a run that is submitted by hand the time of its key, or else that of its submission', async () => {
    const { local, nightlyExport, exported } = await startApp();
    const input = { shopId: 'ada' };

    await local.jobs.submit(nightlyExport, { key: '@ada/2025-12-31T01:00:00.000Z', input });
    await local.jobs.submit(nightlyExport, { key: 'no-time', input });
    await local.runUntilIdle();

    expect(exported.toSorted()).toEqual(['ada 01-01T00:00', 'ada 12-31T01:00']);
  });
});
