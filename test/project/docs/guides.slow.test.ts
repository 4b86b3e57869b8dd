import { readFileSync } from 'node:fs';
import { defineJob, defineQueue, permanent, seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { type Edit, examples, loadExample } from './examples.ts';
import { pages } from './pages.ts';

describe('a guide', () => {
  it('gives each example its own file name, because only one of two would be checked', () => {
    const names = examples.map(({ name }) => name);

    expect(names).toEqual([...new Set(names)]);
  });

  it('checks the response of every fetch', () => {
    const unchecked = pages.filter((page) => {
      const text = readFileSync(page, 'utf8');
      return text.split('await fetch(').length > text.split('if (!response.ok').length;
    });

    expect(unchecked).toEqual([]);
  });
});

describe.each(['invoice.test.ts', 'queues.test.ts', 'shipments.test.ts', 'crash.test.ts'])(
  '%s of "Test it"',
  (name) => {
    loadExample(name);
  },
);

describe('the telemetry that "Test it" recommends', () => {
  it.each([
    ['does not match the schema', 'five'],
    ['fails permanently', 5],
  ])('reports a message that %s only as a dead letter', async (_, body) => {
    const handle = () => Promise.reject(permanent('refused', 'the bank has refused it'));
    const payments = defineQueue({ name: 'payments', schema: z.number(), handle });
    await using local = await startLocal({ queues: [payments] });

    await local.queue(payments).send(body as number, { group: 'ada' });
    await local.runUntilIdle();

    expect(local.telemetry('message-failed')).toEqual([]);
    expect(local.telemetry('message-dead-lettered')).toHaveLength(1);
  });

  it('reports a job that waits for a retry only as a failed attempt', async () => {
    const run = () => Promise.reject(new TypeError('a bug'));
    const report = defineJob({ name: 'report', input: z.null(), run });
    await using local = await startLocal({ jobs: [report] });

    await local.jobs.submit(report, { key: 'a', input: null });
    await local.clock.advance(seconds(5));

    expect(local.telemetry('job-failed')).toEqual([]);
    expect(local.telemetry('attempt-failed')).toHaveLength(1);
  });
});

describe('a test of a queue in "Test it"', () => {
  /** Runs the test whose title has this word, after an edit of it or of its queue. */
  function runEdited(word: string, edit: Edit) {
    return new Promise((resolve) => {
      const it = (title: string, test: () => Promise<void>) =>
        title.includes(word) && resolve(test());
      loadExample('queues.test.ts', { edits: [edit], packages: { vitest: { it, expect, vi } } });
    });
  }

  it('counts the two payments before the crash twice, if their inbox id changes with each delivery', async () => {
    const edit: Edit = ['body.eventId', "require('node:crypto').randomUUID()"];

    await expect(runEdited('crash', edit)).rejects.toMatchObject({ actual: { cents: 500 } });
  });

  it.each([
    ['the fix', /.*the fix/, 'to deeply equal []'],
    ['the redrive', /.*redrive\(\);/, 'to be called 2 times'],
    ['the check of the response', /.*throw httpFailure.*/, 'http-422'],
  ])('fails without %s', async (_, line, complaint) => {
    await expect(runEdited('redrive', [line, ''])).rejects.toThrow(complaint);
  });
});

describe('the simulation of "Test it"', () => {
  it('fails with the lines that the page shows', async () => {
    const page = readFileSync('docs/guides/test-it.md', 'utf8');
    const [, trace = 'the page has no trace'] = /^```text\n([\s\S]*?)\n```/m.exec(page) ?? [];

    const run = new Promise((resolve) => {
      const vitest = { it: (_title: string, test: () => Promise<void>) => resolve(test()) };
      loadExample('pay.test.ts', { packages: { vitest } });
    });

    for (const line of trace.split('\n')) await expect(run).rejects.toThrow(line);
  });

  describe('after the fix', () => {
    loadExample('pay.test.ts', {
      edits: [['randomUUID()', 'job.idempotencyKey']],
    });
  });
});
