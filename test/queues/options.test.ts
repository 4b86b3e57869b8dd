import { describe, expect, it } from 'vitest';
import type { BatchSettings } from '../../lib/batch/options.ts';
import type { FunctionLimits } from '../../lib/core/resources/queue-limits.ts';
import { milliseconds } from '../../lib/core/time.ts';
import { type Backend, hours, minutes, type RetrySettings, seconds } from '../../lib/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import type { Inbox } from '../../lib/queues/options.ts';
import { createTestBackend } from '../support/backend.ts';
import type { AttemptSettings } from '../support/count-job.ts';
import { completeWithInput, countJob } from '../support/count-job.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  advanceTo,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  ms,
  QueueBackend,
  sqsEvent,
} from '../support/sqs-events.ts';

/** The limits that lanekeeper/infra computes for a function with a timeout of one minute. */
const functionLimits: FunctionLimits = {
  timeout: minutes(1),
  visibility: minutes(6),
  batchSize: 10,
  maxReceiveCount: 1_000,
  retention: hours(14 * 24),
  margin: seconds(2),
};

const conflictMatching = (message: RegExp) =>
  expect.objectContaining({
    code: 'settings-conflict',
    message: expect.stringMatching(message),
  });

describe('creating the handler of a queue', () => {
  const prepareHandler = (
    settings: BatchSettings & { readonly retry?: RetrySettings; readonly inbox?: Inbox<string> },
    overrides: Partial<FunctionLimits> = {},
  ) => {
    const backend: Backend = Object.assign(new QueueBackend(), {
      functionLimits: { ...functionLimits, ...overrides },
    });
    return () =>
      createQueueHandler({ parse: String, handle: async () => {}, ...settings }, backend);
  };

  it.each<[string, Parameters<typeof prepareHandler>, RegExp]>([
    [
      'a margin as long as the timeout',
      [{ margin: minutes(1) }],
      /^queue "orders": the setting "margin" \(60 s\) leaves no time to work within 60 s, because .*\. Shorten /,
    ],
    [
      'the default margin in a function with an equally short timeout',
      [{}, { timeout: seconds(2) }],
      /^queue "orders": the setting "margin" \(2 s\) leaves no time to work within 2 s, because .*\. Shorten /,
    ],
    [
      'a margin within middy’s early timeout',
      [{ margin: milliseconds(5) }],
      /^queue "orders": the setting "margin" \(5 ms\) must be longer than middy's timeoutEarlyInMillis \(5 ms\)\. .*\. Lengthen /,
    ],
    [
      'as many attempts as receives',
      [{ retry: { maxAttempts: 10 } }, { maxReceiveCount: 10 }],
      /^queue "orders": retry.maxAttempts \(10\) must be lower than .* maxReceiveCount \(10\)\. .*\. Lower /,
    ],
    [
      'the default maxAttempts with a lower maxReceiveCount',
      [{}, { maxReceiveCount: 3 }],
      /^queue "orders": retry.maxAttempts \(6\) must be lower than .* maxReceiveCount \(3\)\. .*\. Lower /,
    ],
    [
      'an outage that takes more receives than the queue allows',
      [{ retry: { maxUnavailable: hours(48) } }],
      /^queue "orders": retry.maxUnavailable \(172800 s\) is too long for the queue's maxReceiveCount \(1000\), because SQS counts every retry during an outage as a receive\. Shorten retry.maxUnavailable to hours\(37\), or move /,
    ],
  ])('refuses %s, with both values and the fix', (_, args, message) => {
    expect(prepareHandler(...args)).toThrow(conflictMatching(message));
  });

  it.each<[string, Parameters<typeof prepareHandler>]>([
    ['the default settings', [{}]],
    ['a margin just shorter than the timeout', [{ margin: ms(59_999) }]],
    ['a margin just longer than middy’s early timeout', [{ margin: milliseconds(6) }]],
    ['one attempt less than receives', [{ retry: { maxAttempts: 9 } }, { maxReceiveCount: 10 }]],
    ['a maxDelay longer than the visibility timeout', [{ retry: { maxDelay: minutes(20) } }]],
    ['the longest maxUnavailable', [{ retry: { maxUnavailable: hours(37) } }]],
    ['the longest maxDelay', [{ retry: { maxDelay: hours(12) } }]],
    [
      'a short maxDelay, since outages have their own delay',
      [{ retry: { maxDelay: seconds(30) } }],
    ],
  ])('accepts %s', (_, args) => {
    expect(prepareHandler(...args)).not.toThrow();
  });

  it('checks no limits if the backend has none', () => {
    const settings = { parse: String, handle: async () => {}, retry: { maxAttempts: 5_000 } };

    expect(() => createQueueHandler(settings, new QueueBackend())).not.toThrow();
  });

  it.each<[string, BatchSettings, number]>([
    ['the function limits', {}, 50_000],
    ['its own settings first', { margin: seconds(7) }, 53_000],
  ])('takes its margin from %s', async (_, settings, signal) => {
    const clock = createTestClock();
    const backend = Object.assign(new QueueBackend(clock), {
      functionLimits: { ...functionLimits, margin: seconds(10) },
    });
    const aborted: number[] = [];
    const handler = createQueueHandler(
      {
        parse: String,
        handle: (_, context) =>
          new Promise(() => {
            context.signal.addEventListener('abort', () => aborted.push(clock.now()));
          }),
        ...settings,
      },
      backend,
    );

    const response = handler(sqsEvent('A1'), contextWithTimeLeft(60_000));
    await advanceTo(clock, 60_000);

    expect(failedIds(await response)).toEqual(['A1']);
    expect(aborted).toEqual([signal]);
  });
});

describe('creating the handler of a job', () => {
  const prepareHandler = (
    limits: AttemptSettings,
    { retry }: { retry?: RetrySettings } = {},
    overrides: Partial<FunctionLimits> = {},
  ) => {
    const backend: Backend = {
      ...createTestBackend(),
      functionLimits: { ...functionLimits, ...overrides },
    };
    return () =>
      createHandlerOn(
        [countJob(completeWithInput, { ...limits, ...(retry && { retry }) })],
        backend,
      );
  };

  it.each<[string, Parameters<typeof prepareHandler>, RegExp]>([
    [
      'a job that may take longer than its function',
      [{ timeout: minutes(5) }],
      /^job "count": the job's setting "timeout" is 300 s, .* times out after 60 s\. Raise /,
    ],
    [
      'a margin as long as the timeout',
      [{}, {}, { margin: minutes(2) }],
      /^the setting "margin" \(120 s\) leaves no time to work within 60 s, because .*\. Shorten /,
    ],
  ])('refuses %s, with both values and the fix', (_, args, message) => {
    expect(prepareHandler(...args)).toThrow(conflictMatching(message));
  });

  it.each<[string, Parameters<typeof prepareHandler>]>([
    ['a job without a timeout', [{}]],
    ['a long maxDelay, since no message waits for it', [{}, { retry: { maxDelay: hours(1) } }]],
    ['an attempt as long as the function', [{ timeout: minutes(1) }]],
    [
      'more failures than receives',
      [{ retry: { maxAttempts: 1_000 } }, {}, { maxReceiveCount: 6 }],
    ],
  ])('accepts %s', (_, args) => {
    expect(prepareHandler(...args)).not.toThrow();
  });
});
