import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { retryLater } from '../../lib/batch/answers.ts';
import {
  type Backend,
  type Duration,
  defineJob,
  fifoHandler,
  type HandlerContext,
  minutes,
  type SqsHandler,
  seconds,
  streamHandler,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { kinesisEvent } from '../batch/streams/events.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

const silent = { parse: String, observe: () => {} };

describe('a local handler without a backend', () => {
  it.each(['queue', 'stream'])(
    'of a %s gets its remaining time and its signal from the local clock',
    async (kind) => {
      const seen: unknown[] = [];
      async function handle(_: unknown, { remaining, signal }: HandlerContext) {
        await local.clock.sleep(seconds(20));
        seen.push(remaining());
        await local.clock.sleep(seconds(20), signal);
        seen.push(signal.reason?.code);
      }
      const ofStream = streamHandler({ ...silent, source: 'kinesis', handle });
      const handler: SqsHandler =
        kind === 'queue'
          ? fifoHandler({ ...silent, handle })
          : (_, context) => ofStream(kinesisEvent('A1'), context);
      await using local = await startLocal({
        timeout: seconds(30),
        handlers: { 'meters.fifo': handler },
      });

      await local.queue('meters.fifo').send(1, { group: 'a' });
      await local.clock.advance(minutes(1));

      expect(seen).toEqual([seconds(5), 'deadline']);
    },
  );

  it('acknowledges the finished messages beside one that never ends', async () => {
    const handle = async ({ body }: { body: string }) => {
      if (body === '1') await new Promise(() => {});
    };
    await using local = await startLocal({
      handlers: { 'meters.fifo': fifoHandler({ ...silent, handle }) },
    });
    const queue = local.queue('meters.fifo');

    await queue.send(1, { group: 'a' });
    await queue.send(2, { group: 'b' });
    await local.clock.advance(minutes(1));

    expect(queue.waiting()).toMatchObject([{ group: 'a' }]);
  });
});

describe('a message without a group', () => {
  it('is accepted by a standard queue, and refused by a FIFO queue', async () => {
    const create = (backend: Backend) =>
      createQueueHandler({ parse: String, async handle() {} }, backend);
    await using local = await startLocal({
      ...defineQueues({ thumbs: create, 'orders.fifo': create }),
    });

    await local.queue('thumbs').send(1);
    await expect(local.queue('orders.fifo').send(1)).rejects.toMatchObject({
      code: 'group-missing',
    });
    await local.runUntilIdle();

    expect(local.telemetry('message-done')).toHaveLength(1);
  });
});

describe('fractions of a millisecond', () => {
  const third = (seconds(1) / 3) as Duration;

  it.each([seconds(1 / 3), minutes(1 / 7), third])('work in a delay of %d ms', async (after) => {
    let runs = 0;
    const handle = async () => (++runs === 1 ? retryLater({ after }) : undefined);
    await using local = await startLocal({
      ...defineQueues({
        'ticks.fifo': (backend) => createQueueHandler({ parse: String, handle }, backend),
      }),
    });

    await local.queue('ticks.fifo').send(1, { group: 'a' });

    expect(await local.runUntilIdle({ timeout: minutes(1) })).toEqual({ kind: 'idle' });
    expect(runs).toBe(2);
  });

  it('work in the clock, its skews and the timeout', async () => {
    const tick = defineJob({ name: 'tick', input: z.null(), run: async () => {} });
    const timeout = (minutes(1) + third) as Duration;
    await using local = await startLocal({ jobs: [tick], clockSkews: [0.4, -7.7], timeout });

    await local.clock.advance(third);
    await local.jobs.submit(tick, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(local.telemetry('job-succeeded')).toMatchObject([
      { at: expect.toSatisfy(Number.isInteger) },
    ]);
  });
});
