import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../lib/batch/outcome.ts';
import { createSqsHandler } from '../../lib/batch/sqs-handler.ts';
import { transient } from '../../lib/core/failures/failure.ts';
import { type MessageContext, runWithDeadline } from '../../lib/core/invocation/handler-context.ts';
import { milliseconds } from '../../lib/core/time.ts';
import {
  advanceTo,
  contextWithoutDeadline,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  flushPromises,
  QueueBackend,
  sqsEvent,
} from '../support/sqs-events.ts';

const done: Outcome = { kind: 'done' };
const margin = milliseconds(2_000);

describe('an SQS handler', () => {
  it('fails a message that is still running when the response is due, and defers the rest of its group', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const handler = createSqsHandler(
      { margin },
      backend,
      () =>
        ({ id }) =>
          id === 'A1' ? new Promise(() => {}) : Promise.resolve(done),
    );

    const response = handler(sqsEvent('A1', 'A2', 'B1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 9_499);
    expect(backend.log).toEqual(['message-done B1']);
    await advanceTo(clock, 9_500);

    expect(failedIds(await response)).toEqual(['A1', 'A2']);
    const message = expect.stringContaining('Unless a request is hanging, raise');
    expect(backend.telemetry.slice(1)).toMatchObject([
      { kind: 'message-failed', messageId: 'A1', failure: { code: 'timed-out', message } },
      { kind: 'message-deferred', messageId: 'A2', behind: 'A1' },
    ]);
    expect(backend.visibility.calls).toEqual([]);
  });

  it('leaves time for its own writes between the grace period and the response', async () => {
    const clock = createTestClock();
    const seen: unknown[] = [];
    const handler = createSqsHandler(
      { margin },
      new QueueBackend(clock),
      () => async (_, context) => {
        const result = await runWithDeadline(context, () => new Promise(() => {}));
        seen.push(result.kind, context.isOpen(), clock.now());
        await clock.sleep(milliseconds(400));
        return done;
      },
    );

    const response = handler(sqsEvent('A1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);

    expect(failedIds(await response)).toEqual([]);
    expect(seen).toEqual(['timed-out', false, 9_000]);
  });

  it('closes the context of a message when the message ends', async () => {
    let savedContext: MessageContext | undefined;
    const handler = createSqsHandler({}, new QueueBackend(), () => async (_, context) => {
      savedContext = context;
      return context.isOpen() ? done : { kind: 'failed', failure: transient('closed', 'closed') };
    });

    const response = await handler(sqsEvent('A1'), contextWithoutDeadline);

    expect(response.batchItemFailures).toEqual([]);
    expect(savedContext?.isOpen()).toBe(false);
  });

  it('fails a message whose processing throws, and goes on with the others', async () => {
    const backend = new QueueBackend();
    const handler = createSqsHandler({}, backend, () => async ({ id }) => {
      if (id === 'A1') throw new Error('a bug of ours');
      return done;
    });

    expect(failedIds(await handler(sqsEvent('A1', 'B1'), contextWithoutDeadline))).toEqual(['A1']);
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ failure: expect.objectContaining({ code: 'handler-threw' }) }),
    );
  });

  it('reports a failure even if it has no way to set the delay', async () => {
    const { clock, observe } = new QueueBackend();
    const handler = createSqsHandler({}, { clock, observe }, () => async () => ({
      kind: 'failed',
      failure: transient('no', 'no'),
      delay: milliseconds(5_000),
    }));

    expect(failedIds(await handler(sqsEvent('A1', 'A2'), contextWithoutDeadline))).toEqual([
      'A1',
      'A2',
    ]);
  });
});

describe('runWithDeadline', () => {
  const createContext = (timedOut: Promise<void>) =>
    ({ timedOut, abandon(_) {} }) as MessageContext;

  it('stops waiting at the timeout, and ignores a later rejection', async () => {
    let fail = (_: Error): void => {};
    const unhandled: unknown[] = [];
    const onUnhandled = (reason: unknown) => unhandled.push(reason);
    process.on('unhandledRejection', onUnhandled);

    const result = await runWithDeadline(
      createContext(Promise.resolve()),
      () => new Promise((_, reject) => (fail = reject)),
    );
    fail(new Error('late'));
    await flushPromises();
    process.off('unhandledRejection', onUnhandled);

    expect(result).toEqual({ kind: 'timed-out' });
    expect(unhandled).toEqual([]);
  });
});
