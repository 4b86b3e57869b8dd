import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import * as z from 'zod';

const timeout = new DOMException('too slow', 'TimeoutError');

// Jest 27 and jsdom lack these globals, and a config can turn on fake timers before any module loads.
beforeEach(() => {
  vi.resetModules();
  for (const name of [
    'DOMException',
    'TextEncoder',
    'TextDecoder',
    'setImmediate',
    'structuredClone',
  ])
    vi.stubGlobal(name, undefined);
  vi.spyOn(AbortSignal.prototype, 'throwIfAborted').mockImplementation(() => expect.unreachable());
  vi.stubGlobal('AbortSignal', class {});
  vi.stubGlobal('performance', { now: () => 0 });
  vi.stubGlobal('setTimeout', () => 0);
});

afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

it('runs a job and reads its errors under a test runner that removes or replaces globals', async () => {
  const { defineJob, seconds } = await import('../../lib/index.ts');
  const { startLocal } = await import('../../lib/local/index.ts');
  const errors = [new Error('none left'), new Error('long '.repeat(9_000)), timeout];
  const report = defineJob({
    name: 'report',
    input: z.string(),
    async run(job) {
      await job.sleep('pause', seconds(1));
      if (errors.length > 0) throw errors.shift();
      return job.complete({
        file: await job.writeFile('a', job.input, { contentType: 'text/plain' }),
      });
    },
  });
  await using local = await startLocal({ jobs: [report], observe() {} });

  await local.jobs.submit(report, { key: 'a', input: 'large '.repeat(20_000) });
  await local.runUntilIdle();

  expect(await local.jobs.get(report, 'a')).toMatchObject({ status: 'succeeded' });
  expect(local.telemetry('attempt-failed')).toMatchObject([
    { failure: { message: 'Error: none left' } },
    { failure: { code: 'handler-threw' } },
    { failure: { code: 'outage' } },
  ]);
});
