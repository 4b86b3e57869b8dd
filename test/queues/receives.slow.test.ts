import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { retryLater } from '../../lib/batch/answers.ts';
import {
  type Backend,
  type Duration,
  fifoHandler,
  hours,
  minutes,
  seconds,
} from '../../lib/index.ts';
import { crashWorker, startLocal } from '../../lib/local/index.ts';
import type { DeliverySettings } from '../../lib/queues/options.ts';
import { createQueueHandler, defineQueues, type HandlerFactory } from '../support/queues.ts';
import { range } from '../support/tasks.ts';

interface Video {
  /** How long each try takes. */
  readonly takes?: Duration;
  /** How long after its first try the video is ready. Until then, it is polled every 5 seconds. */
  readonly readyAfter?: Duration;
  readonly failures?: number;
  readonly crashes?: true;
}

interface Settings extends DeliverySettings {
  readonly runOn?: 'lambda' | 'container';
  readonly maxReceiveCount?: number;
  readonly hasBackend?: false;
  readonly concurrency?: number;
  /** Whether each video is a group of its own. */
  readonly isUnrelated?: true;
}

/** Sends the videos to one group. Each body is a position in that list. */
async function startVideos(videos: readonly Video[], settings: Settings = {}) {
  const {
    runOn = 'lambda',
    maxReceiveCount = 1_000,
    hasBackend = true,
    isUnrelated,
    ...delivery
  } = settings;
  const tries = videos.map((): number[] => []);
  const processed: number[] = [];
  async function encode(backend: Backend, body: number) {
    const { takes, readyAfter = 0, failures = 0, crashes } = videos[body] ?? {};
    const times = tries[body] ?? [];
    const now = backend.clock.now();
    times.push(now);
    if (takes) await backend.clock.sleep(takes);
    if (crashes) await crashWorker();
    if (times.length <= failures) throw new Error('the encoder has failed');
    if (now < Math.min(...times) + readyAfter) return retryLater({ after: seconds(5) });
    processed.push(body);
    return undefined;
  }
  const schema = z.number();
  const createHandler: HandlerFactory = (backend) =>
    createQueueHandler(
      {
        retry: { maxAttempts: 4 },
        ...delivery,
        schema,
        handle: ({ body }) => encode(backend, body),
      },
      backend,
    );
  const plainHandler = fifoHandler({
    schema,
    observe: () => {},
    handle: async ({ body }): Promise<void> => void (await encode(local.backend, body)),
  });
  const local = await startLocal({
    ...(hasBackend
      ? defineQueues({ 'videos.fifo': createHandler })
      : { handlers: { 'videos.fifo': plainHandler } }),
    runOn,
    maxReceiveCount,
  });
  const queue = local.queue('videos.fifo');
  for (const body of videos.keys())
    await queue.send(body, { group: `customer-${isUnrelated ? body : 7}` });
  return { ...local, videos: queue, tries, processed };
}

describe.each(['lambda', 'container'] as const)('on %s', (runOn) => {
  it('messages are not lost to the receives that they get behind others that poll', async () => {
    const videos = Array(12).fill({ readyAfter: minutes(20) });
    await using local = await startVideos(videos, { runOn });

    expect(await local.runUntilIdle({ timeout: hours(5) })).toEqual({ kind: 'idle' });

    expect(local.processed).toEqual(range(12));
  });

  it('a message that polls for hours slows down instead of using up its receives', async () => {
    await using local = await startVideos([{ readyAfter: hours(20) }, {}], { runOn });

    await local.runUntilIdle();

    expect(local.processed).toEqual([0, 1]);
    const [first = 0, ...later] = local.tries[0] ?? [];
    expect(later.slice(0, 400)).toEqual(range(400).map((n) => first + seconds(5 * (n + 1))));
  });

  it.each([5, 6, 10])(
    'ten messages that each fail once are all processed with a maxReceiveCount of %i',
    async (maxReceiveCount) => {
      const videos = Array(10).fill({ failures: 1 });
      await using local = await startVideos(videos, { runOn, maxReceiveCount });

      await local.runUntilIdle();

      expect(local.processed).toEqual(range(10));
    },
  );

  it.each([3, 5, 10])(
    'ten messages of 40 seconds each run once with a maxReceiveCount of %i',
    async (maxReceiveCount) => {
      const videos = Array(10).fill({ takes: seconds(40) });
      const retry = { maxAttempts: 2 };
      await using local = await startVideos(videos, { runOn, maxReceiveCount, retry });

      await local.runUntilIdle();

      expect(local.processed).toEqual(range(10));
      expect(local.tries.flat()).toHaveLength(10);
    },
  );

  it.each([3, 5])(
    'ten groups of 40 seconds that run one after the other are all processed with a maxReceiveCount of %i',
    async (maxReceiveCount) => {
      const settings = { runOn, maxReceiveCount, concurrency: 1, retry: { maxAttempts: 2 } };
      const videos = Array(10).fill({ takes: seconds(40) });
      await using local = await startVideos(videos, { ...settings, isUnrelated: true });

      await local.runUntilIdle();

      expect(local.processed.toSorted()).toEqual(range(10));
      expect(local.videos.deadLetters()).toEqual([]);
    },
  );

  it.each(runOn === 'lambda' ? [5, 10] : [10])(
    'a message that crashes its process takes no other group with it with a maxReceiveCount of %i',
    async (maxReceiveCount) => {
      const videos = [{ crashes: true } as const, ...Array(9).fill({ takes: seconds(2) })];
      await using local = await startVideos(videos, { runOn, maxReceiveCount, isUnrelated: true });

      await local.runUntilIdle();

      expect(local.videos.deadLetters().map(({ body }) => body)).toEqual(['0']);
    },
  );

  it.each([5, 10])(
    'messages outlast 20 minutes without DynamoDB with a maxReceiveCount of %i',
    async (maxReceiveCount) => {
      await using local = await startVideos([{}, {}], { runOn, maxReceiveCount, inbox: true });
      local.faults.outage('dynamodb', minutes(20));

      await local.runUntilIdle();

      expect(local.processed).toEqual([0, 1]);
    },
  );

  it('a message that crashes its process becomes a dead letter with its reason at its last receive', async () => {
    await using local = await startVideos([{ crashes: true }, {}, {}], {
      runOn,
      maxReceiveCount: 5,
    });

    await local.runUntilIdle();

    expect(local.processed).toEqual([1, 2]);
    expect(local.videos.deadLetters()).toMatchObject([{ body: '0', code: 'crashed' }]);
  });

  it('a message that is never ready becomes a dead letter with its reason, and takes no other with it', async () => {
    const videos = [{ readyAfter: hours(1_000) }, {}, {}];
    await using local = await startVideos(videos, { runOn, maxReceiveCount: 5 });

    await local.runUntilIdle();

    expect(local.processed).toEqual([1, 2]);
    expect(local.videos.deadLetters()).toMatchObject([
      { body: '0', code: 'received-too-often', reason: expect.stringContaining('5 times') },
    ]);
    expect(local.videos.deadLetters()[0]?.reason).toContain(
      'maxReceiveCount is below 1,000, raise it',
    );
    expect(local.videos.deadLetters()[0]?.reason).toContain(
      "a later message of the same FIFO group, SQS can't deliver that message first",
    );
  });
});

it('the crash suspects of a container do not use up their receives while they take turns', async () => {
  const createHandler: HandlerFactory = (backend) =>
    createQueueHandler(
      {
        schema: z.number(),
        async handleBatch(messages) {
          await backend.clock.sleep(seconds(1));
          if (messages.some(({ body }) => body === 4)) await crashWorker();
          await backend.clock.sleep(seconds(1));
        },
      },
      backend,
    );
  const handlers = { videos: createHandler };
  await using local = await startLocal({
    ...defineQueues(handlers),
    runOn: 'container',
    maxReceiveCount: 10,
  });
  for (const body of range(10)) await local.queue('videos').send(body);

  await local.runUntilIdle();

  expect(local.queue('videos').deadLetters()).toMatchObject([{ body: '4' }]);
});

describe('a container with a fifoHandler', () => {
  const settings = { runOn: 'container', hasBackend: false, maxReceiveCount: 3 } as const;

  it.each([seconds(65), minutes(20), hours(2)])(
    'runs six messages of %i ms once each and in order, with a maxReceiveCount of 3',
    async (takes) => {
      await using local = await startVideos(Array(6).fill({ takes }), settings);

      await local.runUntilIdle();

      expect(local.processed).toEqual(range(6));
      expect(local.tries.flat()).toHaveLength(6);
    },
  );

  it('gives each message all its receives, whatever happened to those before it', async () => {
    const videos = [{ failures: 9 }, { crashes: true } as const, ...Array(6).fill({ failures: 2 })];
    await using local = await startVideos(videos, settings);

    await local.runUntilIdle();

    expect(local.processed).toEqual([2, 3, 4, 5, 6, 7]);
  });

  it('keeps the waiting messages of a group, so that each is received once', async () => {
    const videos = Array(6).fill({ takes: seconds(65) });
    await using local = await startVideos(videos, { ...settings, maxReceiveCount: 1_000 });

    await local.clock.advance(seconds(65 * 5 + 1));

    expect(local.videos.waiting()).toMatchObject([{ body: '5', receiveCount: 1 }]);
  });
});

it.each([0, 1_001, 2.5])('startLocal refuses a maxReceiveCount of %d', async (maxReceiveCount) => {
  await expect(startLocal({ maxReceiveCount })).rejects.toThrow(
    `maxReceiveCount must be an integer from 1 to 1000, got ${maxReceiveCount}`,
  );
});

it('startLocal refuses more attempts than receives, as a deployed handler does', async () => {
  await expect(startVideos([], { maxReceiveCount: 3 })).rejects.toThrow(
    "retry.maxAttempts (4) must be lower than the queue's maxReceiveCount (3)",
  );
});
