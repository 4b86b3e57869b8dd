import { once } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { type MessageAnswer, retryLater } from '../../lib/batch/answers.ts';
import type { BatchPromise } from '../../lib/batch/returned-values.ts';
import { type Backend, type HandlerContext, minutes, permanent, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import type { DeliverySettings } from '../../lib/queues/options.ts';
import { createContext, createTestBackend } from '../support/backend.ts';
import { advanceUntilSettled } from '../support/count-job.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { failedIds, sqsRecord, standardQueue } from '../support/sqs-events.ts';
import { own } from '../support/tables.ts';
import { hang } from '../support/worker.ts';

type Work = (names: string[], context: HandlerContext) => BatchPromise<MessageAnswer>;

const hundred = Array.from({ length: 100 }, (_, index) => `m${index}`);

/** A name that ends in `?` can't be parsed. */
function createHandler(backend: Backend, calls: string[], work: Work, settings = {}) {
  return createQueueHandler(
    {
      ...settings,
      parse: (text): string => JSON.parse(text.endsWith('?"') ? '' : text),
      async handleBatch(messages, context) {
        const names = messages.map(({ body }) => body);
        calls.push(names.join(' '));
        return names[0] === 'warm-up' ? undefined : work(names, context);
      },
    },
    backend,
  );
}

describe('handleBatch for a large batch of a standard queue', () => {
  function invoke(work: Work) {
    const backend = createTestBackend();
    const calls: string[] = [];
    const Records = hundred.map((name) =>
      sqsRecord(name, { body: JSON.stringify(name), queue: standardQueue }),
    );
    const response = createHandler(backend, calls, work)({ Records }, createContext(backend));
    return { backend, calls, failed: response.then(failedIds) };
  }

  it('gets all messages in one call, and fails only those with an error', async () => {
    const { calls, failed } = invoke(async (names) =>
      names.map((name) => (name === 'm3' || name === 'm70' ? new Error('no') : undefined)),
    );

    expect(await failed).toEqual(['m3', 'm70']);
    expect(calls).toEqual([hundred.join(' ')]);
  });

  it('keeps all results of a call that ends in the grace period', async () => {
    const { backend, calls, failed } = invoke(async (names, { signal }) => {
      await once(signal, 'abort');
      return names.map((name) => (name === 'm99' ? signal.reason : undefined));
    });
    await vi.waitUntil(() => calls.length > 0);

    backend.clock.step(backend.clock.next() ?? backend.clock.now());

    expect(await failed).toEqual(['m99']);
  });

  it('deletes no message if Promise.all returns because each call has stopped at the signal', async () => {
    const { backend, calls, failed } = invoke((names, { signal }) => {
      const abort = once(signal, 'abort');
      return Promise.all(names.map(async () => void (await abort)));
    });
    await vi.waitUntil(() => calls.length > 0);

    backend.clock.step(backend.clock.next() ?? backend.clock.now());

    expect(await failed).toEqual(hundred);
  });

  it('returns no message of a call that hangs before the invocation has timed out', async () => {
    const { backend, failed } = invoke(hang);

    expect(await advanceUntilSettled(backend, failed)).toEqual(hundred);

    // The call times out after 56 of 60 seconds. Only ten of its messages have had their own turn by then.
    expect(backend.hidden).toHaveLength(100);
    expect(Math.min(...backend.hidden.map(({ timeout }) => timeout))).toBe(seconds(4));
  });
});

describe.each(['lambda', 'container'] as const)(
  'handleBatch for a standard queue on %s',
  (runOn) => {
    async function run(names: string[], work: Work, settings: DeliverySettings<string> = {}) {
      const calls: string[] = [];
      const handlers = {
        mails: (backend: Backend) => createHandler(backend, calls, work, settings),
      };
      await using local = await startLocal({
        ...defineQueues(handlers, [own]),
        runOn,
        workers: 1,
      });
      const mails = local.queue('mails');
      // A container passes its first message alone.
      for (const round of [['warm-up'], names]) {
        await Promise.all(round.map((name) => mails.send(name)));
        expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
      }
      const deadLetters = mails
        .deadLetters()
        .map(({ body, code }) => `${JSON.parse(body)} ${code}`);
      const sort = (call: string) => call.split(' ').sort().join(' ');
      const [first, ...later] = calls.slice(1).map(sort);
      return { calls: [first, ...later.sort()], deadLetters };
    }

    it('runs a failed message again, and no other', async () => {
      const result = await run(['a', 'b', 'c'], async (names) =>
        names.map((name) => (name === 'b' && names.length > 1 ? new Error('no') : undefined)),
      );

      expect(result).toEqual({ calls: ['a b c', 'b'], deadLetters: [] });
    });

    it('finds the message that makes a call throw', async () => {
      const result = await run(['a', 'b', 'c'], async (names) => {
        if (names.includes('b')) throw permanent('refused', 'no');
      });

      expect(result).toEqual({ calls: ['a b c', 'a', 'b', 'c'], deadLetters: ['b refused'] });
    });

    it('leaves out only the message that is invalid', async () => {
      const result = await run(['a', 'b?', 'c'], async () => {});

      expect(result).toEqual({ calls: ['a c'], deadLetters: ['b? body-unreadable'] });
    });

    it('blames only the message that hangs', async () => {
      const work: Work = async (names) => (names.includes('b') ? hang() : undefined);

      const { deadLetters } = await run(['a', 'b', 'c'], work, { retry: { maxAttempts: 1 } });

      expect(deadLetters).toEqual(['b timed-out']);
    });

    it('makes all messages wait with one retryLater', async () => {
      const { calls } = await run(['a', 'b'], async (names) =>
        names.length > 1 ? retryLater({ after: minutes(5) }) : undefined,
      );

      expect(calls).toEqual(['a b', 'a', 'b']);
    });

    it('gives each message its own delay', async () => {
      const order: string[] = [];
      const answers = {
        a: retryLater({ after: minutes(9) }),
        b: undefined,
        c: retryLater({ after: minutes(3) }),
      };

      await run(['a', 'b', 'c'], async (names) => {
        if (names.length > 1) return names.map((name) => answers[name as 'a']);
        return void order.push(...names);
      });

      expect(order).toEqual(['c', 'a']);
    });

    it('gets a message once, although the batch has it twice', async () => {
      const inbox = { id: ({ body }: { body: string }) => body };

      const result = await run(['a', 'b', 'a'], async () => {}, { inbox });

      expect(result).toEqual({ calls: ['a b'], deadLetters: [] });
    });
  },
);
