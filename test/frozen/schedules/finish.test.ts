import { defineJob, hours, type Job, minutes, seconds, tenantAction } from 'lanekeeper';
import { expect, it } from 'vitest';
import * as z from 'zod';
import { readDump } from '../support/dump.ts';
import { loadDump } from '../support/load-dump.ts';
import { type Stack, startStack } from '../support/stack.ts';
import { allJobs, backup, hourly, report, sync } from './app.ts';

const dump = readDump(`${import.meta.dirname}/dump`);

/** The runs of 06:00 are due, and the function `schedules` first searches for them a minute later. */
async function openDump(jobs: readonly Job[] = allJobs) {
  const stack = startStack({ jobs, now: new Date('2026-03-01T06:00Z'), seed: 2 });
  await loadDump(stack.parts, dump);
  return stack;
}

async function listJobs({ local }: Stack, job: Job): Promise<readonly string[]> {
  const views = await local.jobs.list(job).toArray();
  return views.map(({ key, status }) => `${key} ${status}`).toSorted();
}

it("today's code reads and lists the dump's schedules, without the removed one", async () => {
  await using stack = await openDump();
  const { jobs } = stack.local;

  expect(await jobs.getSchedule(report, 'acme/hourly')).toMatchObject({
    cron: '0 * * * *',
    timeZone: 'UTC',
    input: { shop: 'acme' },
    tenant: 'acme',
  });
  expect(await jobs.listSchedules(report, { tenant: 'globex' }).toArray()).toEqual([
    {
      key: 'globex/morning',
      cron: '30 9 * * *',
      timeZone: 'Europe/Berlin',
      input: { shop: 'globex' },
      tenant: 'globex',
      nextRunAt: Date.parse('2026-03-01T08:30Z'),
      lastJobKey: undefined,
      skippedRuns: 0,
    },
  ]);
  expect(await jobs.listSchedules(sync).toArray()).toMatchObject([
    { key: 'busy', lastJobKey: '@busy/2026-03-01T01:00:00.000Z' },
  ]);
  expect(await jobs.getSchedule(sync, 'removed')).toBeUndefined();
});

it("today's code submits the runs that the dump's messages name", async () => {
  await using stack = await openDump();

  await stack.local.clock.advance(seconds(5));

  expect(await stack.local.jobs.get(report, '@acme/hourly/2026-03-01T06:00:00.000Z')).toMatchObject(
    { tenant: 'acme', output: '2026-03-01T06:00:00.000Z' },
  );
});

it("today's code continues each schedule where it was, and repeats no run", async () => {
  await using stack = await openDump();
  const { jobs, clock } = stack.local;

  await clock.advance(minutes(155));

  expect(await listJobs(stack, report)).toEqual([
    ...[1, 4, 5, 6, 7, 8].map((hour) => `@acme/hourly/2026-03-01T0${hour}:00:00.000Z succeeded`),
    '@globex/morning/2026-03-01T08:30:00.000Z succeeded',
  ]);
  expect(await jobs.getSchedule(report, 'acme/hourly')).toMatchObject({ skippedRuns: 2 });
  expect(await jobs.getSchedule(sync, 'busy')).toMatchObject({ skippedRuns: 7 });
  expect(await jobs.getSchedule(backup, 'moved')).toMatchObject({
    lastJobKey: undefined,
    skippedRuns: 1,
  });
  expect(await jobs.get(backup, '@main/2026-03-01T07:00:00.000Z')).toMatchObject({
    status: 'waiting',
    reason: 'group',
  });
});

it("today's code lets a schedule that is created again respect the removed schedule's unfinished job", async () => {
  await using stack = await openDump();
  const { jobs, clock } = stack.local;

  await jobs.schedule(sync, { key: 'removed', cron: hourly, input: null });
  await clock.advance(minutes(65));

  expect(await jobs.getSchedule(sync, 'removed')).toMatchObject({
    lastJobKey: '@removed/2026-03-01T01:00:00.000Z',
    skippedRuns: 1,
  });
});

it("today's code erases the schedules of one of the dump's tenants", async () => {
  await using stack = await openDump();
  const { jobs, clock } = stack.local;

  await jobs.submit(tenantAction, { key: 'erase', input: { tenant: 'globex', action: 'erase' } });
  await clock.advance(hours(1));

  expect(await jobs.listSchedules(report).toArray()).toMatchObject([{ key: 'acme/hourly' }]);
});

it("today's code reports the dump's schedules if their job no longer allows them", async () => {
  const plainSync = defineJob({ name: 'sync', input: z.null(), run: async () => {} });
  await using stack = await openDump([report, backup, plainSync]);

  // `startLocal` invokes the timer only while a job needs it. The first invocation notes that the name is missing.
  for (let round = 0; round < 2; round++)
    await Promise.all([stack.parts.timer.invoke({}), stack.local.clock.advance(minutes(20))]);

  expect(stack.local.telemetry('schedules-not-deployed')[0]).toMatchObject({ jobName: 'sync' });
});
