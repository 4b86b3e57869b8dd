import {
  type Duration,
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  fifoHandler,
  hours,
  httpFailure,
  minutes,
  permanent,
  type QueueContext,
  seconds,
  unavailable,
} from 'lanekeeper';
import { crashWorker, type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';

const range = (length: number) => Array.from({ length }, (_, index) => index);

describe('a fifoHandler with the defaults', () => {
  it.each([
    ['is refused', () => 'ada', () => Promise.reject(new Error('refused'))],
    ['crashes its process', (n: number) => `customer-${n}`, crashWorker],
  ])('dead-letters only the message that %s', async (_, toGroup, fail) => {
    const done: number[] = [];
    const handler = fifoHandler({
      parse: Number,
      async handle({ body }) {
        if (body === 0) await fail();
        done.push(body);
      },
    });
    await using local = await startLocal({ handlers: { 'orders.fifo': handler } });
    for (const n of range(10)) await local.queue('orders.fifo').send(n, { group: toGroup(n) });

    await local.runUntilIdle();

    expect(local.queue('orders.fifo').deadLetters()).toMatchObject([{ body: '0' }]);
    expect(done.toSorted()).toEqual(range(10).slice(1));
  });

  it.each([
    [3, 2.4],
    [60, 55],
  ])('leaves its code most of a timeout of %d seconds', async (timeout, expected) => {
    const times: number[] = [];
    const handler = fifoHandler({
      parse: Number,
      handle: async (_, { remaining }) => void times.push(remaining()),
    });
    await using local = await startLocal({
      handlers: { 'orders.fifo': handler },
      timeout: seconds(timeout),
    });
    await local.queue('orders.fifo').send(1, { group: 'ada' });

    await local.runUntilIdle();

    expect(times).toEqual([seconds(expected)]);
  });
});

describe('a backlog of jobs that each compute for 10 seconds', () => {
  async function runBacklog(settings: { readonly batchSize?: number }) {
    const busyUntil = new Map<string, number>();
    const render = defineJob({
      name: 'render',
      input: z.number(),
      async run({ lambdaContext: { awsRequestId } }): Promise<void> {
        const end = (busyUntil.get(awsRequestId) ?? local.clock.now()) + seconds(10);
        busyUntil.set(awsRequestId, end);
        await local.clock.sleep((end - local.clock.now()) as Duration);
      },
    });
    await using local = await startLocal({ jobs: [render], ...settings });
    await local.jobs.submitMany(
      render,
      range(60).map((input) => ({ key: `${input}`, input })),
    );
    await local.runUntilIdle();
    expect(local.telemetry('job-succeeded')).toHaveLength(60);
    return local.telemetry('attempt-failed').map(({ failure }) => failure.message);
  }

  it('never runs out of time', async () => {
    expect(await runBacklog({})).toEqual([]);
  });

  it('is told of batchSize if it times out in batches', async () => {
    expect(await runBacklog({ batchSize: 10 })).toContainEqual(
      expect.stringContaining('batchSize'),
    );
  });
});

type Call = (clock: LocalEnvironment['clock'], signal: AbortSignal) => Promise<void>;

const isDown = () => Promise.reject(unavailable('down', 'the partner is down'));
const ignoreSignal: Call = (clock) => clock.sleep(days(9));

const hangs: readonly [string, Call][] = [
  [
    'hangs until the signal',
    (clock, signal) => clock.sleep(days(9), signal).then(() => signal.throwIfAborted()),
  ],
  ['hangs beyond the signal', ignoreSignal],
];
const refusesKey: readonly [string, Call][] = [
  ['answers 401', () => Promise.reject(httpFailure(new Response(null, { status: 401 })))],
  [
    'answers 401 to axios',
    () => Promise.reject(Object.assign(new Error('no'), { response: { status: 401 } })),
  ],
  [
    'refuses an old password',
    () => Promise.reject(Object.assign(new Error('no'), { code: '28P01' })),
  ],
];

describe.each(['queue', 'consumer', 'job'] as const)('the partner of a %s', (kind) => {
  /** Runs the work 0, 1 and 2 of one group, and returns what is done in time. */
  async function runGroup(
    time: Duration,
    choose: (n: number, elapsed: number) => Call | false,
    settings: { readonly timeout?: Duration; readonly runOn?: 'container' } = {},
  ) {
    const done: number[] = [];
    async function work(n: number, { signal }: { readonly signal: AbortSignal }): Promise<void> {
      const call = choose(n, local.clock.now() - start);
      if (call) await call(local.clock, signal);
      done.push(n);
    }
    const queue = defineQueue({
      name: 'orders',
      parse: Number,
      handle: ({ body }, context) => work(body, context),
    });
    const job = defineJob({
      name: 'ship',
      input: z.number(),
      group: () => 'ada',
      run: async (attempt) => (kind === 'job' ? work(attempt.input, attempt) : undefined),
    });
    const consumer = defineConsumer({
      name: 'mail',
      events: [job],
      handle: (event, context) => work(Number(event.job.key), context),
    });
    await using local = await startLocal({
      queues: [queue],
      jobs: [job],
      consumers: kind === 'consumer' ? [consumer] : [],
      ...settings,
    });
    const start = local.clock.now();
    for (const input of range(3))
      await (kind === 'queue'
        ? local.queue(queue).send(input, { group: 'ada' })
        : local.jobs.submit(job, { key: `${input}`, input }));
    await local.clock.advance(time);
    return done;
  }

  it.each([...hangs, ...refusesKey])(
    '%s for 30 minutes, and the group keeps its order',
    async (_, call) => {
      expect(await runGroup(hours(1), (_n, elapsed) => elapsed < minutes(30) && call)).toEqual([
        0, 1, 2,
      ]);
    },
  );

  it.each(hangs)('%s for 30 minutes, which a short timeout outlasts too', async (_, call) => {
    const choose = (_n: number, elapsed: number) => elapsed < minutes(30) && call;

    expect(await runGroup(hours(1), choose, { timeout: seconds(10) })).toEqual([0, 1, 2]);
  });

  it('is down for two hours and then hangs, and has all its attempts left', async () => {
    const choose = (_: number, elapsed: number) =>
      elapsed < hours(2) ? isDown : elapsed < hours(2.5) && ignoreSignal;

    expect(await runGroup(hours(4), choose)).toEqual([0, 1, 2]);
  });

  it('gets only the usual attempts in a container, where code that ignores its signal piles up', async () => {
    const call = vi.fn(ignoreSignal);

    expect(await runGroup(hours(1), (n) => n === 0 && call, { runOn: 'container' })).toEqual([
      1, 2,
    ]);
    expect(call).toHaveBeenCalledTimes(6);
  });

  it.each(hangs)(
    'always %s for one request, whose group is free within an hour',
    async (_, call) => {
      expect(await runGroup(hours(1), (n) => n === 0 && call)).toEqual([1, 2]);
    },
  );
});

describe('messages that time out', () => {
  it.each([
    [1, false],
    [2, true],
  ])('are told of batchSize only beside others: %d in the batch', async (count, isTold) => {
    const queue = defineQueue({
      name: 'orders',
      parse: Number,
      handle: (): Promise<void> => local.clock.sleep(hours(1)),
    });
    await using local = await startLocal({ queues: [queue] });
    for (const n of range(count)) await local.queue(queue).send(n, { group: `${n}` });

    await local.clock.advance(minutes(1));

    expect(local.telemetry('message-failed')[0]?.failure.message.includes('batchSize')).toBe(
      isTold,
    );
  });
});

describe('a group whose waits add up to more than 14 days', () => {
  const isGone = () =>
    Promise.reject(unavailable('down', 'the host is gone', { retryAfter: hours(3) }));
  const isRefused = () => Promise.reject(permanent('refused', 'the address is missing'));
  const polls = async ({ retryLater }: QueueContext) => retryLater({ after: hours(6) });

  it.each([
    ['down', 'dead-letter', isGone],
    ['refused', 'block', isRefused],
    ['waited-too-long', 'dead-letter', polls],
  ] as const)('loses no message, and each dead letter says "%s"', async (code, poison, work) => {
    const queue = defineQueue({
      name: 'hooks',
      parse: Number,
      poison,
      handle: (_, context) => work(context),
    });
    await using local = await startLocal({ queues: [queue] });
    for (const n of range(30)) await local.queue(queue).send(n, { group: 'ada' });

    await local.clock.advance(days(13));

    expect(local.queue(queue).deadLetters()).toMatchObject(
      range(30).map((n) => ({ body: `${n}`, code })),
    );
  });
});
