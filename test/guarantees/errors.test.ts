// What the docstrings of the errors promise, in each place where your code can throw one.
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { exponentialBackoff } from '../../lib/aws/index.ts';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  fifoHandler,
  hours,
  httpFailure,
  minutes,
  permanent,
  seconds,
  streamHandler,
  transient,
  unavailable,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { contextWithoutDeadline } from '../support/sqs-events.ts';

const retryAfter = hours(1);
const declined = permanent('card-declined', 'no');
const busy = transient('busy', 'no', { retryAfter });
const down = unavailable('down', 'no', { retryAfter });

/** Throws the error in the first three tries. Returns the whole hours between the tries. */
async function listDelays(place: string, error: Error): Promise<number[]> {
  const times: number[] = [];
  const failIn = (name: string) => async (): Promise<void> => {
    if (name === place && times.push(local.clock.now()) <= 3) throw error;
  };
  const retry = { maxAttempts: 2 };
  const job = defineJob({
    name: 'job',
    input: z.null(),
    retry,
    run: (attempt) => attempt.step('step', failIn('a step')).then(failIn('a job')),
  });
  const backoff = exponentialBackoff({ minDelay: seconds(10), maxDelay: minutes(15) });
  const parse = String;
  const queues = [
    defineQueue({ name: 'single', retry, parse: failIn('parse'), handle: failIn('a queue') }),
    defineQueue({ name: 'batch', retry, parse, handleBatch: failIn('handleBatch') }),
  ];
  await using local = await startLocal({
    jobs: [job],
    consumers: [
      defineConsumer({ name: 'consumer', events: [job], retry, handle: failIn('a consumer') }),
    ],
    queues,
    handlers: {
      'plain.fifo': fifoHandler({ parse, handle: failIn('a fifoHandler') }),
      'backoff.fifo': fifoHandler({
        parse,
        backoff,
        handle: failIn('a fifoHandler with a backoff'),
      }),
    },
    observe() {},
  });
  await local.jobs.submit(job, { key: 'a', input: null });
  for (const queue of [...queues, 'plain.fifo', 'backoff.fifo'] as const)
    await local.queue(queue).send('a', { group: 'a' });
  await local.runUntilIdle();
  expect(times).not.toEqual([]);
  return times.slice(1).map((time, index) => Math.floor((time - Number(times[index])) / hours(1)));
}

describe.each(['a job', 'a step', 'a queue', 'parse', 'handleBatch', 'a consumer'])(
  '%s',
  (place) => {
    it('gives up at once after a permanent error or a refused request', async () => {
      expect(await listDelays(place, declined)).toEqual([]);
      expect(await listDelays(place, httpFailure(new Response('', { status: 422 })))).toEqual([]);
    });

    it('counts a transient error, and waits for its retryAfter', async () => {
      expect(await listDelays(place, busy)).toEqual([1]);
    });

    it('does not count an outage, and waits for its retryAfter', async () => {
      expect(await listDelays(place, down)).toEqual([1, 1, 1]);
    });
  },
);

describe.each([declined, busy, down])('an error with the action $action', (error) => {
  it('is retried by a fifoHandler, which needs a backoff to wait for retryAfter', async () => {
    const delay = error.retryAfter ? 1 : 0;

    expect(await listDelays('a fifoHandler', error)).toEqual([0, 0, 0]);
    expect(await listDelays('a fifoHandler with a backoff', error)).toEqual([delay, delay, delay]);
  });

  it('is retried by a streamHandler', async () => {
    const handle = () => Promise.reject(error);
    const handler = streamHandler({
      source: 'dynamodb',
      schema: z.unknown(),
      observe() {},
      handle,
    });
    const dynamodb = { SequenceNumber: '1', Keys: { pk: { S: 'a' } } };

    expect(await handler({ Records: [{ dynamodb }] }, contextWithoutDeadline)).toEqual({
      batchItemFailures: [{ itemIdentifier: '1' }],
    });
  });
});
