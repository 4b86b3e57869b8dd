import middy from '@middy/core';
import { describe, expect, it } from 'vitest';
import { exponentialBackoff } from '../../lib/aws/index.ts';
import {
  type Duration,
  fifoHandler,
  hours,
  minutes,
  permanent,
  type SqsHandler,
  seconds,
  transient,
  unavailable,
} from '../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';

const backoff = exponentialBackoff({ minDelay: seconds(10), maxDelay: minutes(15) });

/** The seconds at which a message runs that fails at once: the delay doubles from 10 seconds, up to 15 minutes. */
const tenRuns = [0, 10, 30, 70, 150, 310, 630, 1_270, 2_170, 3_070];

interface Situation {
  /** The handler's work. It gets the time since the start. */
  work(name: string, elapsed: number, clock: LocalEnvironment['clock']): void | Promise<void>;
  readonly hasBackoff?: boolean;
  readonly takesBatches?: boolean;
  readonly runOn?: 'lambda' | 'container';
  wrap?(handler: SqsHandler): SqsHandler;
}

/** Sends a1, a2 and a3 in one group and b1 in another, as one batch, to a queue that allows 10 receives. */
async function run(situation: Situation) {
  const runs: Record<string, number[]> = {};
  const done: string[] = [];
  async function handle({ body: name }: { readonly body: string }) {
    const elapsed = local.clock.now() - startedAt;
    runs[name] = [...(runs[name] ?? []), elapsed / 1_000];
    await situation.work(name, elapsed, local.clock);
    done.push(name);
  }
  await using local = await start(situation, handle);
  const startedAt = local.clock.now();
  const queue = local.queue('orders.fifo');

  for (const name of ['a1', 'a2', 'a3', 'b1']) await queue.send(name, { group: name.charAt(0) });
  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

  const dead = queue.deadLetters().map(({ body }) => JSON.parse(body));
  return { runs, done, dead };
}

function start(
  { hasBackoff = true, takesBatches, runOn = 'lambda', wrap = (handler) => handler }: Situation,
  handle: (message: { readonly body: string }) => Promise<void>,
) {
  const handler = fifoHandler<string>({
    parse: JSON.parse,
    observe: () => {},
    ...(hasBackoff && { backoff }),
    ...(takesBatches
      ? {
          async handleBatch(messages) {
            for (const message of messages) await handle(message);
          },
        }
      : { handle }),
  });
  return startLocal({ handlers: { 'orders.fifo': wrap(handler) }, runOn, batchSize: 10 });
}

const failA1 = (error: Error) => (name: string) => {
  if (name === 'a1') throw error;
};

const beDownFor = (duration: Duration) => (_: string, elapsed: number) => {
  if (elapsed < duration) throw unavailable('partner-down', 'the partner is down');
};

describe('a message that always fails', () => {
  const work = failA1(new Error('bad order'));

  it.each<[string, Situation]>([
    ['on Lambda', { work }],
    ['under startWorker', { work, runOn: 'container' }],
    ['inside middy', { work, wrap: (handler) => middy(handler) }],
    ['with a permanent error', { work: failA1(permanent('bad-order', 'bad order')) }],
    ['with an outage', { work: failA1(unavailable('partner-down', 'the partner is down')) }],
  ])('returns after growing delays, and becomes the only dead letter: %s', async (_, situation) => {
    const { runs, done, dead } = await run(situation);

    expect(runs).toEqual({ a1: tenRuns, b1: [0], a2: [3_970], a3: [3_970] });
    expect(done).toEqual(['b1', 'a2', 'a3']);
    expect(dead).toEqual(['a1']);
  });

  it('takes the rest of its group in the batch along to the dead-letter queue if there is no backoff', async () => {
    const { runs, dead } = await run({ work, hasBackoff: false });

    expect(runs).toEqual({ a1: tenRuns.map((_, index) => index * 360), b1: [0] });
    expect(dead).toEqual(['a1', 'a2', 'a3']);
  });

  it('gets the same delays if it hangs, counted from when it is given up', async () => {
    const { runs, done, dead } = await run({
      work: (name, _, clock) => (name === 'a1' ? clock.sleep(hours(1_000)) : undefined),
    });

    // The function's timeout is 60 seconds. The signal fires after 55, and the grace period is one more.
    expect(runs['a1']).toEqual(tenRuns.map((time, index) => time + index * 56));
    expect(done).toEqual(['b1', 'a2', 'a3']);
    expect(dead).toEqual(['a1']);
  });

  it('gets the same delays in handleBatch, after the call for its whole group', async () => {
    const { runs, dead } = await run({ work, takesBatches: true });

    expect(runs['a1']).toEqual([0, ...tenRuns]);
    expect(dead).toEqual(['a1']);
  });

  it.each([false, true])(
    'waits for the longer of its delay and its retryAfter (handleBatch: %s)',
    async (takesBatches) => {
      const busy = transient('busy', 'try again later', { retryAfter: seconds(30) });

      const { runs } = await run({ work: failA1(busy), takesBatches });

      expect(runs['a1']?.slice(0, 5)).toEqual([0, 30, 60, 100, 180]);
    },
  );
});

it('a message that is interrupted by the shutdown of its worker does not wait for the backoff', async () => {
  const attempts: number[] = [];
  const handler = fifoHandler({
    parse: String,
    observe: () => {},
    backoff: exponentialBackoff({ minDelay: hours(1), maxDelay: hours(1) }),
    async handle({ attempt }, { signal }): Promise<void> {
      if (attempts.push(attempt) === 1) await local.clock.sleep(hours(1), signal);
      signal.throwIfAborted();
    },
  });
  await using local = await startLocal({
    handlers: { orders: handler },
    runOn: 'container',
    workers: 1,
  });
  // Steps 1 and 2 are the receive, and the next one extends the message's visibility.
  local.faults.shutdown({ functionName: 'orders', worker: 1, step: 3 });

  await local.queue('orders').send('a1');
  await local.clock.advance(minutes(5));

  expect(attempts).toEqual([1, 2]);
});

describe('an outage of a partner', () => {
  it('is outlasted if it takes 30 minutes, and the order is kept', async () => {
    const { done, dead } = await run({ work: beDownFor(minutes(30)) });

    expect(done.filter((name) => name !== 'b1')).toEqual(['a1', 'a2', 'a3']);
    expect(done).toHaveLength(4);
    expect(dead).toEqual([]);
  });

  it('sends good messages to the dead-letter queue if it takes two hours', async () => {
    const { done, dead } = await run({ work: beDownFor(hours(2)) });

    expect(dead.toSorted()).toEqual(['a1', 'a2', 'b1']);
    expect(done).toEqual(['a3']);
  });
});

describe('the settings of exponentialBackoff', () => {
  const valid = { minDelay: seconds(10), maxDelay: minutes(15) };

  it.each<[object, RegExp]>([
    [
      { minDelay: seconds(1) },
      /^minDelay must be at least 2 seconds, .* got 1 s\. Pass .*seconds\(10\)/,
    ],
    [{ minDelay: 10 }, /^minDelay must be at least 2 seconds, .* got 10 ms\./],
    [{ minDelay: '10s' }, /^minDelay .* got "10s"\./],
    [{ minDelay: undefined }, /^minDelay .* got undefined\./],
    [
      { maxDelay: hours(13) },
      /^maxDelay must be at most 12 hours, .* got 46800 s\. Pass .*minutes\(15\)/,
    ],
    [{ maxDelay: undefined }, /^maxDelay .* got undefined\./],
    [
      { maxDelay: seconds(5) },
      /^maxDelay \(5 s\) must not be shorter than minDelay \(10 s\)\. Raise/,
    ],
    [{ jitter: true }, /unknown setting "jitter"\. Use one of maxDelay, minDelay$/],
  ])('are refused with %j', (settings, message) => {
    expect(() => exponentialBackoff({ ...valid, ...settings })).toThrow(message);
  });

  it('may be at their limits', () => {
    expect(() => exponentialBackoff({ minDelay: seconds(2), maxDelay: hours(12) })).not.toThrow();
  });

  it('are refused in place of its result', () => {
    const settings = { parse: String, handle: async () => {}, backoff: valid as never };

    expect(() => fifoHandler(settings)).toThrow(/must be the result of exponentialBackoff/);
  });
});
