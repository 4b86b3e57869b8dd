import { setImmediate } from 'node:timers/promises';
import type { SQSHandler } from 'aws-lambda';
import { describe, expect, it, vi } from 'vitest';
import { findWorkerLink } from '../../lib/core/invocation/worker-link.ts';
import type { Receiver } from '../../lib/core/ports/receiver.ts';
import { addDuration } from '../../lib/core/time.ts';
import { type Duration, hours, minutes, permanent, seconds } from '../../lib/index.ts';
import type { QueueHandler } from '../../lib/worker/worker.ts';
import { hang, rejectOnAbort, TestWorker } from '../support/worker.ts';

const failRequest = () => Promise.reject(new Error('no response'));

function failAfter({ clock }: TestWorker, duration: Duration, delay: Duration): QueueHandler {
  return async ({ Records }, context) => {
    await clock.sleep(duration);
    findWorkerLink(context)?.setRetryDelay(delay);
    return { batchItemFailures: [{ itemIdentifier: Records[0]?.messageId }] };
  };
}

describe('a worker', () => {
  it('runs a group in order, and deletes each message as soon as it is done', async () => {
    const test = new TestWorker();
    test.send('A1', 'A2', 'A3');
    test.start(test.createHandler(() => test.clock.sleep(seconds(10))));
    await test.advance(15);

    expect(test.log).toEqual(['A1 at 0', 'A2 at 10']);
    expect(test.visibleAt()).toEqual({ A2: 180, A3: 180 });
  });

  it('gives a slow group one slot, and all others to the rest', async () => {
    const test = new TestWorker({ concurrency: 3 });
    test.send('A1', 'A2', 'A3');
    test.start(
      test.createHandler((name) => test.clock.sleep(name === 'A1' ? hours(1) : seconds(1))),
    );
    await test.advance(0);
    test.send('B1', 'C1', 'D1', 'E1', 'F1', 'G1');
    await test.advance(3);

    expect(test.log.map((line) => Number(line.at(-1)))).toEqual([0, 0, 0, 1, 1, 2, 2]);
    expect(Object.keys(test.visibleAt())).toEqual(['A1', 'A2', 'A3']);
  });

  it('runs the messages of a standard queue in parallel', async () => {
    const test = new TestWorker({}, 'orders');
    test.send('A1', 'A2');
    test.start(test.createHandler(hang));
    await test.advance(1);

    expect(test.log.toSorted()).toEqual(['A1 at 0', 'A2 at 0']);
  });

  it('collects deletions while one is under way, up to ten for a request', async () => {
    const test = new TestWorker({ concurrency: 25 });
    const sizes: number[] = [];
    test.send('A1');
    test.start(test.createHandler(), {
      async delete(handles) {
        sizes.push(handles.length);
        await test.clock.sleep(seconds(2));
        return test.sqs.delete(handles);
      },
    });
    await test.advance(1);
    test.send(...'BCDEFGHIJKLMN');
    await test.advance(10);

    expect(sizes).toEqual([1, 10, 3]);
  });

  it.each([70, 600])(
    'keeps a message hidden for %i s, and the next one of its group too',
    async (time) => {
      const test = new TestWorker();
      test.send('A1', 'A2');
      test.start(test.createHandler(() => test.clock.sleep(seconds(time))));
      await test.advance(time + 1);

      expect(test.log).toEqual(['A1 at 0', `A2 at ${time}`]);
      expect(test.queue.messages()).toMatchObject([{ body: 'A2', receiveCount: 1 }]);
      expect(test.events).toEqual([]);
    },
  );

  it.each([{ concurrency: 0 }, { concurrency: 1.5 }, { shutdownTimeout: Number.NaN as Duration }])(
    'refuses %o',
    (options) => {
      expect(() => new TestWorker(options)).toThrow(`got ${Object.values(options)[0]}`);
    },
  );
});

describe('a message that fails', () => {
  it('returns after the visibility timeout of its queue if its handler throws, and is logged', async () => {
    const test = new TestWorker();
    test.send('A1', 'A2');
    test.start(() => {
      throw new Error('ENOSPC: no space left on device');
    });
    await test.advance(1);

    expect(test.visibleAt()).toEqual({ A1: 30, A2: 33 });
    expect(test.events).toMatchObject([
      { kind: 'message-failed', failure: { code: 'handler-threw' } },
    ]);
  });

  it('stays in its queue if its handler would answer through a callback', async () => {
    const test = new TestWorker();
    const handler: SQSHandler = (_event, _context, callback) => void hang().then(() => callback());
    test.send('A1');
    test.start(handler);
    await test.advance(1);

    expect(test.visibleAt()).toEqual({ A1: 30 });
    // If the handler were only made async, its message would be deleted before its work had finished.
    const message = expect.stringMatching(/no promise\. Wrap it in util\.promisify$/);
    expect(test.events).toMatchObject([{ failure: { code: 'handler-not-async', message } }]);
  });

  it('keeps its delay although an extension was under way', async () => {
    const test = new TestWorker();
    test.send('A1', 'A2');
    test.start(failAfter(test, seconds(61), seconds(1_000)), {
      async changeVisibility(changes) {
        if (test.seconds === 60) await test.clock.sleep(seconds(4));
        return test.sqs.changeVisibility(changes);
      },
    });
    await test.advance(300);

    expect(test.visibleAt()).toEqual({ A1: 1_064, A2: 1_067 });
  });

  it('has its delay cut to what is left of 12 hours', async () => {
    const test = new TestWorker({ concurrency: 1 });
    test.send('A1');
    test.start(failAfter(test, hours(11), hours(5)));
    await test.advance(11 * 3_600 + 1);

    expect(test.visibleAt()).toEqual({ A1: 12 * 3_600 - 360 });
  });
});

describe('a request to SQS that fails', () => {
  it('is reported, and a repeated receive brings the same messages', async () => {
    const test = new TestWorker();
    const receive = vi
      .fn(test.sqs.receive)
      .mockImplementationOnce((request) => test.sqs.receive(request).then(failRequest));
    test.send('A1');
    test.start(test.createHandler(), { receive });
    await test.advance(20);

    expect(test.log).toEqual(['A1 at 10']);
    expect(test.events).toMatchObject([{ kind: 'queue-request-failed', request: 'receive' }]);
  });

  it('gets a new id after 2 minutes of repeats', async () => {
    const test = new TestWorker();
    const lastUses = new Map<string, number>();
    test.send('A1');
    test.start(hang, {
      receive({ attemptId }) {
        lastUses.set(attemptId, test.seconds);
        return failRequest();
      },
    });
    await test.advance(130);

    expect([...lastUses.values()]).toEqual([115, 130]);
  });

  it('ends no running work if a right is taken away after the start', async () => {
    const test = new TestWorker();
    const receive = vi
      .fn()
      .mockImplementationOnce(test.sqs.receive)
      .mockRejectedValue(permanent('access-denied', 'no'));
    test.send('A1');
    test.start(test.createHandler(hang), { receive });
    await test.advance(100);

    expect(test.log).toEqual(['A1 at 0']);
  });

  it('lets no later deletion overtake it', async () => {
    const test = new TestWorker();
    test.send('A1', 'A2');
    test.start(
      test.createHandler(() => test.clock.sleep(seconds(1))),
      { delete: vi.fn(test.sqs.delete).mockImplementationOnce(failRequest) },
    );
    await test.advance(5);
    expect(test.visibleAt()).toEqual({ A1: 180, A2: 180 });

    await test.advance(1);
    expect(test.visibleAt()).toEqual({});
  });

  it.each([
    [170, ['A1 at 0']],
    [200, ['A1 at 0', 'message-lost at 175']],
  ])(
    'stops a handler only if its message is about to return (outage of %i s)',
    async (end, log) => {
      const test = new TestWorker();
      test.send('A1');
      test.start(test.createHandler(rejectOnAbort), {
        changeVisibility: (changes) =>
          test.seconds < end ? failRequest() : test.sqs.changeVisibility(changes),
      });
      await test.advance(179);

      expect(test.log).toEqual(log);
    },
  );

  it.each([
    [false, ['A1 at 0', 'message-lost at 60']],
    [true, ['A1 at 0']],
  ])(
    'stops a handler after a refused extension, unless it has a lease (%s)',
    async (hasLease, log) => {
      const test = new TestWorker();
      const { messageId } = test.queue.send({ body: 'A1', group: 'A', dedupId: 'A1' });
      test.start(
        test.createHandler((name, context) => {
          if (hasLease) findWorkerLink(context.lambdaContext)?.ignoreMessageLoss();
          test.queue.remove(messageId);
          return rejectOnAbort(name, context);
        }),
      );
      await test.advance(300);

      expect(test.log).toEqual(log);
    },
  );
});

describe('a process that was blocked for longer than its messages were hidden', () => {
  it('starts none of them, even before its timers fire', async () => {
    const test = new TestWorker({ concurrency: 2 });
    const later = addDuration(test.clock.now(), minutes(4));
    test.send('A1', 'B1');
    test.start(
      test.createHandler(async () => void vi.spyOn(test.clock, 'now').mockReturnValue(later)),
      {
        receive: vi.fn<Receiver['receive']>(hang).mockImplementationOnce(test.sqs.receive),
      },
    );
    await setImmediate();

    expect(test.log).toHaveLength(1);
  });
});

describe('code that ignores its signal', () => {
  it.each([
    ['keeps its slot until it ends', seconds(90), 'B1 at 90'],
    [
      'ends the worker once it has held all slots for a minute',
      minutes(10),
      'handlers-hanging at 121',
    ],
  ])('%s', async (_, duration, lastLine) => {
    const test = new TestWorker({ concurrency: 1 });
    test.send('A1');
    test.start(
      test.createHandler(() => test.clock.sleep(duration)),
      { changeVisibility: async () => ['lost'] },
    );
    await test.advance(1);
    test.send('B1');
    await test.advance(130);

    expect(test.log).toEqual(['A1 at 0', 'message-lost at 60', lastLine]);
  });
});

describe('a shutdown', () => {
  async function stopWhileRunning(test: TestWorker, handler: QueueHandler): Promise<void> {
    test.send('A1', 'A2');
    test.start(handler);
    await test.advance(0);
    test.worker.stop();
  }

  it('lets running work finish, and then returns the rest of its group', async () => {
    const test = new TestWorker();
    await stopWhileRunning(
      test,
      test.createHandler(() => test.clock.sleep(seconds(20))),
    );
    await test.advance(20);

    expect(test.log).toEqual(['A1 at 0', 'stopped at 20']);
    expect(test.visibleAt()).toEqual({ A2: 20 });
    expect(test.clock.next()).toBeUndefined();
  });

  it('returns the messages that the last receive still brings', async () => {
    const test = new TestWorker();
    test.start(test.createHandler());
    await test.advance(1);
    test.worker.stop();
    await test.advance(1);
    test.send('A1');
    await test.advance(1);

    expect(test.log).toEqual(['stopped at 2']);
    expect(test.queue.receive(1)).toMatchObject([{ attributes: { ApproximateReceiveCount: '2' } }]);
  });

  it.each([
    ['obeys', rejectOnAbort, 25],
    ['ignores', hang, 26],
  ])(
    'fires the signal after 25 s, and returns the message of a handler that %s it',
    async (_, work, end) => {
      const test = new TestWorker();
      await stopWhileRunning(test, test.createHandler(work));
      await test.advance(30);

      expect(test.log).toEqual(['A1 at 0', 'shutdown at 25', `stopped at ${end}`]);
      expect(test.visibleAt()).toEqual({ A1: end, A2: end + 3 });
      expect(test.worker.hasAbandonedWork()).toBe(work === hang);
    },
  );

  it('ends within 30 s if the handler is not one of lanekeeper', async () => {
    const test = new TestWorker();
    await stopWhileRunning(test, hang);
    await test.advance(30);

    expect(test.log).toEqual(['stopped at 28']);
    expect(test.visibleAt()).toEqual({ A1: 28, A2: 31 });
  });

  it('fires the signal at once if it is requested again', async () => {
    const test = new TestWorker();
    await stopWhileRunning(test, test.createHandler(rejectOnAbort));
    await test.advance(7);
    test.worker.stop();
    await test.advance(0);

    expect(test.log).toEqual(['A1 at 0', 'shutdown at 7', 'stopped at 7']);
  });

  it('ends in time while SQS is down', async () => {
    const test = new TestWorker();
    test.send('A1');
    test.start(test.createHandler(), { delete: failRequest });
    await test.advance(1);
    test.worker.stop();
    await test.advance(30);

    expect(test.log).toEqual(['A1 at 0', 'stopped at 26']);
  });
});
