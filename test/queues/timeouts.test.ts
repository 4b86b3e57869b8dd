import { describe, expect, it, vi } from 'vitest';
import { defineQueue, seconds } from '../../lib/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../support/backend.ts';
import { advanceUntilSettled } from '../support/count-job.ts';
import { hang } from '../support/worker.ts';

/** A queue with one attempt of a minute, whose handler ignores its signal. */
function createQueue(workSeconds: number) {
  const backend = createTestBackend();
  const handle = vi.fn(() => backend.clock.sleep(seconds(workSeconds)));
  const queue = defineQueue({
    name: 'orders',
    parse: String,
    inbox: true,
    retry: { maxAttempts: 1 },
    handle,
  });
  const record = createRecord('A1', { body: 'A1' });
  function receive(count: number) {
    record.attributes.ApproximateReceiveCount = String(count);
    const response = createHandlerOn(queue, backend)(
      createSqsEvent(record),
      createContext(backend),
    );
    return advanceUntilSettled(backend, response);
  }
  return { backend, handle, receive };
}

describe('a message that hangs in its last attempt', () => {
  it('neither runs nor is dead-lettered again if Lambda ignores the response', async () => {
    const { backend, handle, receive } = createQueue(900);

    for (const count of [1, 2, 3]) expect(await receive(count)).toEqual({ batchItemFailures: [] });

    expect(handle).toHaveBeenCalledOnce();
    expect(backend.kinds().filter((kind) => kind === 'message-dead-lettered')).toHaveLength(1);
  });
});

describe('a message that hangs, and whose own delay is shorter than the margin', () => {
  it('shows operators the time at which SQS delivers it again', async () => {
    const backend = createTestBackend();
    const start = backend.clock.now();
    const queue = defineQueue({
      name: 'orders',
      parse: String,
      margin: seconds(30),
      retry: { maxDelay: seconds(5) },
      handle: hang,
    });
    const event = createSqsEvent(createRecord('A1'));

    await advanceUntilSettled(
      backend,
      createHandlerOn(queue, backend)(event, createContext(backend)),
    );

    expect(backend.hidden).toMatchObject([{ timeout: seconds(29) }]);
    expect(backend.store.rawRows('messages')).toMatchObject([
      { failing: { nextAttemptAt: start + seconds(60) } },
    ]);
  });
});

describe('a healthy message', () => {
  it.each([20, 70])(
    'keeps its attempt if our read of the inbox takes %d seconds',
    async (delay) => {
      const { backend, receive } = createQueue(45);
      vi.spyOn(backend.store, 'read').mockImplementationOnce(() =>
        backend.clock.sleep(seconds(delay)).then(() => undefined),
      );

      await receive(1);
      await receive(2);

      expect(backend.kinds()).toEqual(['message-failed', 'message-done']);
    },
  );
});
