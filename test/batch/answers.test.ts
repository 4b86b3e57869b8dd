import { describe, expect, it } from 'vitest';
import { retryLater } from '../../lib/batch/answers.ts';
import { fifoHandler, minutes } from '../../lib/index.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  failedIds,
  QueueBackend,
  sqsEvent,
} from '../support/sqs-events.ts';

const parse = String;
const silent = () => {};
const cyclic = { children: [{}] };
cyclic.children.push(cyclic);

describe('a handler', () => {
  it.each([undefined, null, 'a string', 0, Object.create(null)])(
    'that throws %s fails only its own message',
    async (error) => {
      const backend = new QueueBackend();
      const handler = createQueueHandler(
        {
          parse,
          async handle({ id }) {
            if (id === 'A2') return Promise.reject(error);
            return undefined;
          },
        },
        backend,
      );

      const response = await handler(sqsEvent('A1', 'A2', 'B1'), contextWithoutDeadline);

      expect(failedIds(response)).toEqual(['A2']);
      expect(backend.telemetry).toContainEqual(
        expect.objectContaining({
          kind: 'message-failed',
          messageId: 'A2',
          failure: expect.objectContaining({ code: 'handler-threw' }),
        }),
      );
    },
  );

  it('that throws synchronously fails its message', async () => {
    const handler = fifoHandler({
      parse,
      observe: silent,
      handle() {
        throw new Error('at once');
      },
    });

    expect(failedIds(await handler(sqsEvent('A1', 'A2', 'B1'), contextWithoutDeadline))).toEqual([
      'A1',
      'A2',
      'B1',
    ]);
  });

  it.each([
    { value: false, expectedText: 'looks like a failure (false' },
    { value: [true, false], expectedText: 'is or contains a value that looks like a failure' },
    { value: { success: false }, expectedText: 'success: false' },
    { value: { statusCode: 500 }, expectedText: 'a statusCode of 400 or more). Throw an error' },
    { value: [{ status: 'fulfilled', value: { ok: false } }], expectedText: 'ok: false' },
    { value: { a: Promise.resolve() }, expectedText: 'a promise' },
    { value: new Set([1]).values(), expectedText: 'an iterator' },
    { value: { batchItemFailures: [] }, expectedText: 'a batch response' },
    { value: [{ itemIdentifier: 'A1' }], expectedText: 'is or contains a batch response' },
    {
      value: [[Promise.resolve()]],
      // After a failure, the other requests of a `Promise.all` could overwrite the work of a later message.
      expectedText:
        'a promise, so its work may not have finished. Await each promise before you create the next',
    },
    { value: async () => {}, expectedText: 'a function' },
    { value: [async () => {}], expectedText: 'is or contains a function' },
    { value: (async function* () {})(), expectedText: 'an iterator' },
    { value: { writes: [] }, expectedText: 'would have no effect' },
    { value: [retryLater({ after: minutes(1) })], expectedText: 'would have no effect' },
    { value: { ...retryLater({ after: minutes(1) }) }, expectedText: 'would have no effect' },
  ])(
    'that returns a failure or unfinished work fails its message: $value',
    async ({ value, expectedText }) => {
      const backend = new QueueBackend();
      const handle = async (): Promise<never> => value as never;

      const response = await createQueueHandler({ parse, handle, poison: 'block' }, backend)(
        sqsEvent('A1'),
        contextWithoutDeadline,
      );

      expect(response).toEqual({ batchItemFailures: [{ itemIdentifier: 'A1' }] });
      expect(backend.telemetry).toMatchObject([
        { failure: { code: 'no-answer', message: expect.stringContaining(expectedText) } },
      ]);
    },
  );

  it('that returns nothing is done with its message, with and without a backend', async () => {
    const backend = new QueueBackend();
    const settings = { parse, observe: backend.observe, async handle() {} };

    for (const handler of [fifoHandler(settings), createQueueHandler(settings, backend)])
      expect(failedIds(await handler(sqsEvent('A1'), contextWithoutDeadline))).toEqual([]);

    expect(backend.log).toEqual(['message-done A1', 'message-done A1']);
  });

  it.each([
    { value: { trackingId: 't-1', kind: 'parcel' } },
    { value: [{ orderId: 'o-1', status: 'rejected', reason: 'sold out' }] },
    { value: { status: 'rejected', reason: 'fraud' } },
    { value: [[1, 'a', false]] },
    { value: { statusCode: 200, error: null, rows: [{ success: false }], parse } },
    { value: cyclic },
    { value: new Response('') },
    { value: [{ rows: 1 }, undefined] },
    { value: { id: 7 } as Record<string, unknown> },
    { value: 'shipped' },
    { value: 0 },
    { value: null },
  ])('that returns the result of its work is done: $value', async ({ value }) => {
    const ship = async () => value;

    for (const code of [
      { handle: ship },
      { handle: (): Promise<unknown> => ship() },
      { handleBatch: async () => ({ value }) },
    ]) {
      const settings = { parse, ...code };
      for (const handler of [
        fifoHandler(settings),
        createQueueHandler(settings, new QueueBackend()),
      ])
        expect(failedIds(await handler(sqsEvent('A1', 'A2'), contextWithoutDeadline))).toEqual([]);
    }
  });

  it('that returns the ids of its failed messages from handleBatch does not lose them', async () => {
    // @ts-expect-error ids are not results
    const handler = fifoHandler({ parse, observe: silent, handleBatch: async () => ['A1'] });

    expect(failedIds(await handler(sqsEvent('A1'), contextWithoutDeadline))).toEqual(['A1']);
  });

  it('that returns promises which reject fails its message, and not the process', async () => {
    const handle = async () => [Promise.reject(new Error('late'))] as never;
    const handler = fifoHandler({ parse, observe: silent, handle });

    expect(failedIds(await handler(sqsEvent('A1'), contextWithoutDeadline))).toEqual(['A1']);
  });

  it('is not affected by an observer that throws or rejects', async () => {
    const observers = [
      () => {
        throw new Error('observer');
      },
      async () => Promise.reject(new Error('observer')),
    ];
    for (const observe of observers) {
      const handler = fifoHandler({ parse, observe, handle: async () => {} });

      expect(failedIds(await handler(sqsEvent('A1', 'A2', 'B1'), contextWithoutDeadline))).toEqual(
        [],
      );
    }
  });
});

describe('retryLater', () => {
  it.each([
    [undefined, 'undefined'],
    [5000, 'undefined'],
    [{ delay: 5000 }, 'undefined'],
    [{ after: '5s' }, 'a string'],
    [{ after: Number.NaN }, 'NaN'],
  ])('shows how to pass a delay if it gets %o', (settings, text) => {
    expect(() => retryLater(settings as never)).toThrow(
      `{ after: seconds(30) }, but "after" is ${text}`,
    );
  });
});
