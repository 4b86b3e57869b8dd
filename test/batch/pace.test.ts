import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  type Backend,
  type Duration,
  defineJob,
  minutes,
  permanent,
  seconds,
} from '../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';
import type { AttemptSettings } from '../support/count-job.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { range } from '../support/tasks.ts';

/** Each body is the message's duration in seconds. */
async function startReports(settings: { concurrency?: number } = {}) {
  const starts: { group: string; invocation: string }[] = [];
  const createHandler = (backend: Backend) =>
    createQueueHandler(
      {
        ...settings,
        schema: z.number(),
        async handle({ body, groupId }, { lambdaContext }) {
          starts.push({ group: groupId, invocation: lambdaContext.awsRequestId });
          await backend.clock.sleep(seconds(body));
        },
      },
      backend,
    );
  const local = await startLocal({ ...defineQueues({ 'reports.fifo': createHandler }) });
  return { ...local, reports: local.queue('reports.fifo'), starts };
}

describe('messages that take a large part of the timeout', () => {
  it('start once each', async () => {
    await using local = await startReports();
    for (const _ of range(12)) await local.reports.send(40, { group: 'A' });

    await local.runUntilIdle();

    expect(local.starts).toHaveLength(12);
    expect(local.telemetry('message-failed')).toEqual([]);
  });

  it('start once each if they are of different groups that run one after the other', async () => {
    await using local = await startReports({ concurrency: 1 });
    for (const group of 'ABCDEF') await local.reports.send(40, { group });

    await local.runUntilIdle();

    expect(local.starts).toHaveLength(6);
  });

  it('start once each although a quick one came between them', async () => {
    await using local = await startReports();
    for (const body of [35, 1, 35, 1, 35]) await local.reports.send(body, { group: 'A' });

    await local.runUntilIdle();

    expect(local.starts).toHaveLength(5);
  });

  it('do not hold back the quick messages of a group that runs beside them', async () => {
    await using local = await startReports();
    await local.reports.send(35, { group: 'A' });
    for (const _ of range(9)) await local.reports.send(6, { group: 'B' });

    await local.runUntilIdle();

    expect(local.starts).toHaveLength(10);
    expect(new Set(local.starts.map(({ invocation }) => invocation)).size).toBe(1);
  });
});

/** Its parts run one after the other, each as a step if there are several. */
async function startExports(part: Duration, parts: number, limits: AttemptSettings = {}) {
  const starts: string[] = [];
  const job = defineJob({
    name: 'export',
    input: z.object({}),
    group: () => 'customer-7',
    ...limits,
    async run({ key, step, writeFile }) {
      async function work(name: string) {
        starts.push(`${key} ${name}`);
        local.faults.slow('write', part);
        await writeFile(name, 'rows', { contentType: 'text/plain' });
      }
      if (parts === 1) await work('all');
      else for (const index of range(parts)) await step(`${index}`, () => work(`${index}`));
    },
  });
  const local: LocalEnvironment = await startLocal({ jobs: [job] });
  return { ...local, job, starts };
}

describe('jobs and steps that take a large part of the timeout', () => {
  it.each([{}, { timeout: seconds(48) }])(
    '50 jobs of 40 seconds start 50 times with the limits %j',
    async (limits) => {
      await using local = await startExports(seconds(40), 1, limits);
      for (const key of range(50)) await local.jobs.submit(local.job, { key: `${key}`, input: {} });

      await local.runUntilIdle();

      expect(local.starts).toHaveLength(50);
      expect(local.events(local.job)).toHaveLength(50);
    },
  );

  it.each([
    ['on Lambda', seconds(40), {}],
    ['in a container', minutes(40), { timeout: minutes(60), runOn: 'container' as const }],
  ])('ten long steps start ten times %s', async (_, duration, limits) => {
    await using local = await startExports(duration, 10, limits);
    await local.jobs.submit(local.job, { key: 'a', input: {} });

    await local.runUntilIdle();

    expect(local.starts).toHaveLength(10);
    expect(await local.jobs.get(local.job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(local.telemetry('attempt-failed')).toEqual([]);
  });

  it('a slow step whose error is not saved yet does not keep the next one from starting', async () => {
    const job = defineJob({
      name: 'upload',
      input: z.object({}),
      async run({ step }) {
        const preview = step('preview', async () => {
          await local.clock.sleep(seconds(35));
          throw permanent('no-preview', 'the format has no preview');
        });
        await local.clock.sleep(seconds(36));
        await step('publish', async () => {});
        await preview.catch(() => {});
      },
    });
    await using local: LocalEnvironment = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, { key: 'a', input: {} });

    await local.clock.advance(minutes(5));

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
  });
});
