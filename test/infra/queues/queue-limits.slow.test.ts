import { Duration } from 'aws-cdk-lib';
import { describe, expect, it } from 'vitest';
import { days, minutes, seconds } from '../../../lib/index.ts';
import {
  type QueueLimitSettings,
  resolveFifoHandlerLimits,
  resolveQueueLimits,
} from '../../../lib/infra/queues/queue-limits.ts';

const resolve = (settings: Partial<QueueLimitSettings> = {}) =>
  resolveQueueLimits({ label: 'job "copy"', ...settings });

describe('the limits of a queue and its function', () => {
  it('default to values that outlast an outage of a day', () => {
    expect(resolve()).toEqual({
      timeout: minutes(1),
      visibility: minutes(6),
      batchSize: 10,
      maxReceiveCount: 1_000,
      retention: days(14),
      margin: seconds(5),
    });
  });

  it('allow a fifoHandler ten receives, or any number that fits into the retention period', () => {
    const label = 'queue "Orders"';
    const tooMany = { label, timeout: Duration.minutes(15), maxReceiveCount: 300 };

    expect(resolveFifoHandlerLimits({ label }).maxReceiveCount).toBe(10);
    expect(() => resolveFifoHandlerLimits(tooMany)).toThrow(
      /^queue "Orders": SQS would delete .* 300 times with a visibility timeout of 5400 s takes 1620000 s, .* for only 1209600 s/,
    );
  });

  it.each<[string, Partial<QueueLimitSettings>, RegExp]>([
    [
      'a margin as long as the timeout',
      { timeout: Duration.seconds(2), margin: Duration.seconds(2) },
      /"margin" \(2 s\) leaves no time to work within 2 s/,
    ],
    [
      'a margin within middy’s early timeout',
      { margin: Duration.millis(5) },
      /"margin" \(5 ms\) must be longer than middy's .* \(5 ms\)/,
    ],
    ['a batch size of 0', { batchSize: 0 }, /batchSize .* from 1 to 10, got 0/],
    ['a batch size of 11', { batchSize: 11 }, /batchSize .* from 1 to 10, got 11/],
    ['a fractional batch size', { batchSize: 1.5 }, /batchSize .* from 1 to 10, got 1.5/],
    ['a concurrency of 1', { maxConcurrency: 1 }, /from 2 to 1000, got 1/],
    [
      'more concurrency than is reserved',
      { maxConcurrency: 5, reservedConcurrency: 4 },
      /\(5\) must not exceed reservedConcurrency \(4\)/,
    ],
    ['a receive count of 0', { maxReceiveCount: 0 }, /from 1 to 1000, got 0/],
    ['more receives than SQS allows', { maxReceiveCount: 1_001 }, /from 1 to 1000, got 1001/],
    [
      'too few receives for an outage of a day',
      { maxReceiveCount: 100 },
      /\(100\) must be above 672\. .* good messages to the dead-letter queue\. Raise maxReceiveCount to 1000/,
    ],
  ])('reject %s, and show the values', (_, settings, message) => {
    expect(() => resolve(settings)).toThrow(expect.objectContaining({ code: 'settings-conflict' }));
    expect(() => resolve(settings)).toThrow(/^job "copy": /);
    expect(() => resolve(settings)).toThrow(message);
  });

  it.each<[string, Partial<QueueLimitSettings>]>([
    ['a margin just above middy’s early timeout', { margin: Duration.millis(6) }],
    ['as much concurrency as is reserved', { maxConcurrency: 4, reservedConcurrency: 4 }],
    ['the longest timeout', { timeout: Duration.minutes(30) }],
    ['a large batch of a standard queue', { fifo: false, batchSize: 10_000 }],
    ['a short timeout', { timeout: Duration.seconds(3) }],
  ])('accept %s', (_, settings) => {
    expect(() => resolve(settings)).not.toThrow();
  });
});
