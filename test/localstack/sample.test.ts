import { readFileSync } from 'node:fs';
import { DeleteMessageCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { checkCatalogue } from '../../demo/catalogue-check.ts';
import { exportJob } from '../../functions/export/job.ts';
import type { Envelope } from '../../lib/core/cloud-event.ts';
import { createJobs } from '../../lib/index.ts';
import { getFile } from '../support/job-file.ts';
import { deploySample, type SampleStack } from './sample-stack.ts';

const datasets = ['cars.json', 'penguins.json', 'barley.json', 'wheat.json'];

/** Twelve exports, three in each of four groups, in the order in which they are submitted. */
const exports = Array.from({ length: 12 }, (_, i) => ({
  jobKey: `export-${i}`,
  groupId: `customer-${i % 4}`,
  dataset: datasets[(i * 3) % datasets.length] ?? '',
}));

const listJobKeys = (group: string) =>
  exports.filter(({ groupId }) => groupId === group).map(({ jobKey }) => jobKey);

/** Receives and deletes events until none arrives for a second. */
async function drainEvents(QueueUrl: string): Promise<readonly Envelope[]> {
  const sqs = new SQSClient({});
  const events: Envelope[] = [];
  for (;;) {
    const { Messages = [] } = await sqs.send(
      new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 1 }),
    );
    if (Messages.length === 0) return events;
    for (const { Body = '', ReceiptHandle } of Messages) {
      events.push(JSON.parse(Body));
      await sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));
    }
  }
}

describe('the sample with real event source mappings', { timeout: 180_000 }, () => {
  let stack: SampleStack;
  let events: readonly Envelope[];
  const filterSucceeded = (all: readonly Envelope[]) =>
    all.filter(({ type }) => type === 'export.succeeded');

  beforeAll(async () => {
    stack = await deploySample(datasets);
    const jobs = createJobs(stack.backend);
    for (const { jobKey, groupId, dataset } of exports) {
      const submission = await jobs.submit(exportJob, {
        key: jobKey,
        input: { groupId, dataset, format: 'ndjson' },
      });
      expect(submission.created).toBe(true);
    }
    const received: Envelope[] = [];
    await vi.waitFor(
      async () => {
        received.push(...(await drainEvents(stack.events)));
        expect(filterSucceeded(received).length).toBeGreaterThanOrEqual(exports.length);
      },
      { timeout: 400_000, interval: 500 },
    );
    events = [...received, ...(await drainEvents(stack.events))];
  }, 600_000);
  afterAll(async () => stack?.[Symbol.asyncDispose]());

  it('finishes every export that was submitted, at its first attempt', async () => {
    const jobs = createJobs(stack.backend);

    const views = await Promise.all(exports.map(({ jobKey }) => jobs.get(exportJob, jobKey)));

    expect(views.map((view) => [view?.status, view?.generation])).toEqual(
      exports.map(() => ['succeeded', 1]),
    );
  });

  it('publishes one completion event for each job, with its job key', () => {
    expect(
      filterSucceeded(events)
        .map(({ jobkey }) => jobkey)
        .sort(),
    ).toEqual(exports.map(({ jobKey }) => jobKey).sort());
  });

  it('runs the jobs of a group one after another, in the order of their submission', () => {
    for (const group of new Set(exports.map(({ groupId }) => groupId))) {
      const done = filterSucceeded(events).filter(({ groupid }) => groupid === group);
      expect(done.map(({ jobkey }) => jobkey)).toEqual(listJobKeys(group));
      expect(done.map(({ time }) => time)).toEqual(done.map(({ time }) => time).sort());
    }
  });

  it.each(exports.slice(0, 4))('exports every row of $dataset', async ({ jobKey, dataset }) => {
    const result = await getFile(createJobs(stack.backend), exportJob, jobKey);

    const text = result ? await (await fetch(await result.url())).text() : '';
    const rows = text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(rows).toEqual(
      JSON.parse(readFileSync(`node_modules/vega-datasets/data/${dataset}`, 'utf8')),
    );
  });

  it('builds a catalogue whose exports and totals match the jobs', async () => {
    const jobs = createJobs(stack.backend);
    const views = await Promise.all(exports.map(({ jobKey }) => jobs.get(exportJob, jobKey)));
    const known = views.flatMap((view) => (view === undefined ? [] : [view]));

    await vi.waitFor(
      async () =>
        expect((await checkCatalogue(stack.backend.store, known)).differences).toEqual([]),
      { timeout: 60_000, interval: 500 },
    );
    const { exports: exportCount, totals } = await checkCatalogue(stack.backend.store, known);
    expect(exportCount).toBe(12);
    expect(totals.map((total) => total.exports)).toEqual([3, 3, 3, 3]);
  });

  it('leaves nothing behind for the sweeper', async () => {
    expect(await stack.sweep()).toEqual({ found: 0, deleted: 0, left: 0, failed: 0, expired: 0 });
  });
});
