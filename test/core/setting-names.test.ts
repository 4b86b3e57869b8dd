import { runInNewContext } from 'node:vm';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { tracingObserver } from '../../lib/core/opentelemetry/index.ts';
import { logObserver } from '../../lib/core/telemetry/index.ts';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  deltaProjection,
  fifoHandler,
  snapshotProjection,
  streamHandler,
} from '../../lib/index.ts';
import { replayEvents } from '../../lib/jobs/outbox/replay.ts';
import { simulate, startLocal } from '../../lib/local/index.ts';
import { startWorker } from '../../lib/worker/index.ts';
import { createQueueHandler } from '../support/queues.ts';

const basics = { name: 'export', input: v.null(), run: async () => {} };
const backend = onAws();

describe('defineJob', () => {
  it.each<[object, string]>([
    [{ concurrency: 5 }, '"concurrency". Use limit.concurrency'],
    [
      { limt: { concurrency: 5 } },
      '"limt". Use one of codeVersion, debounce, dynamicSchedules, group, input, limit,',
    ],
    [{ limt: undefined }, '"limt"'],
    [{ retry: { timeout: 1 } }, '"retry.timeout". Use one of baseDelay, classify, maxAttempts,'],
    [{ retry: runInNewContext('({ timeout: 1 })') }, '"retry.timeout"'],
    [{ maxAttempts: 1 }, '"maxAttempts". Use retry.maxAttempts'],
    [{ retry: [1_000] }, '"retry.0"'],
    [
      { schedules: { daily: { timezone: 'UTC' } } },
      '"schedules.daily.timezone". Use one of catchUp,',
    ],
  ])('refuses %j', (settings, text) => {
    expect(() => defineJob({ ...basics, ...settings })).toThrow(
      `job "export" has the unknown setting ${text}`,
    );
  });

  it('refuses a number in place of nested settings', () => {
    expect(() => defineJob({ ...basics, retry: 3 as never })).toThrow(
      'retry of job "export" must be an object, got number. Its fields are baseDelay, classify, maxAttempts, maxDelay, maxUnavailable',
    );
  });

  it('takes an instance of a class with fields of its own', () => {
    class Export {
      readonly database = 'orders';
    }
    expect(defineJob(Object.assign(new Export(), basics)).name).toBe('export');
  });
});

describe('an unknown setting', () => {
  const settings = { typo: 1 } as never;

  it.each(
    Object.entries({
      fifoHandler: () => fifoHandler(settings),
      defineConsumer: () => defineConsumer(settings),
      defineQueue: () => defineQueue(settings),
      streamHandler: () => streamHandler(settings),
      snapshotProjection: () => snapshotProjection(settings),
      deltaProjection: () => deltaProjection(settings),
      replayEvents: () => replayEvents(backend, {}, settings),
      'the filter of replayEvents': () => replayEvents(backend, settings),
      onAws: () => onAws(settings),
      startWorker: () => startWorker(settings),
      startLocal: () => startLocal(settings),
      simulate: () => simulate({ jobs: [], seeds: 1, scenario() {}, typo: 1 } as never),
      logObserver: () => logObserver(console, settings),
      tracingObserver: () => tracingObserver(settings),
    }),
  )('is refused by %s', async (owner, call) => {
    await expect(async () => call()).rejects.toMatchObject({
      code: 'setting-unknown',
      message: expect.stringContaining(`${owner} has the unknown setting "typo". Use one of `),
    });
  });

  it.each(['retry', 'inbox'])('is refused inside the %s of a handler', (name) => {
    expect(() =>
      createQueueHandler({ parse: String, handle() {}, [name]: settings } as never, backend),
    ).toThrow(`"${name}.typo"`);
  });
});
