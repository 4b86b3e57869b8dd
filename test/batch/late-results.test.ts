import { describe, expect, it } from 'vitest';
import { createQueueHandler } from '../support/queues.ts';
import {
  advanceTo,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  ms,
  QueueBackend,
  sqsEvent,
  sqsRecord,
} from '../support/sqs-events.ts';

const parse = String;
const forever = () => new Promise<never>(() => {});

/** Delays every call of a function by 20 seconds. */
const withDelay =
  <Args extends unknown[], Result>(
    clock: ReturnType<typeof createTestClock>,
    call: (...args: Args) => Promise<Result>,
  ) =>
  async (...args: Args): Promise<Result> => {
    await clock.sleep(ms(20_000));
    return call(...args);
  };

describe('a handler that ends after the response', () => {
  it('changes nothing, whether it succeeds or fails', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const finishers: Record<string, () => void> = {};
    const handler = createQueueHandler(
      {
        parse,
        handle: ({ id }) =>
          new Promise((resolve, reject) => {
            finishers[id] = () => (id === 'A1' ? resolve(undefined) : reject(new Error('late')));
          }),
      },
      backend,
    );

    const pending = handler(sqsEvent('A1', 'A2', 'B1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);
    const response = await pending;
    const before = {
      response: structuredClone(response),
      log: backend.log,
      timeouts: backend.visibility.timeouts,
    };
    for (const end of Object.values(finishers)) end();
    await advanceTo(clock, 20_000);

    expect(failedIds(response)).toEqual(['A1', 'A2', 'B1']);
    expect(Object.keys(finishers)).toEqual(['A1', 'B1']);
    expect({ response, log: backend.log, timeouts: backend.visibility.timeouts }).toEqual(before);
  });

  it('does not keep its message from running again', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const attempts: number[] = [];
    const handler = createQueueHandler(
      {
        parse,
        retry: { maxUnavailable: ms(0) },
        handle: ({ attempt }) => {
          attempts.push(attempt);
          return attempt === 1 ? forever() : Promise.resolve(undefined);
        },
      },
      backend,
    );

    const first = handler(sqsEvent('A1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);
    const second = handler(
      { Records: [sqsRecord('A1', { receives: 2 })] },
      contextWithTimeLeft(10_000),
    );

    expect([failedIds(await first), failedIds(await second)]).toEqual([['A1'], []]);
    expect(attempts).toEqual([1, 2]);
  });
});

describe('a write that is confirmed after the response', () => {
  it('leads to no visibility change, because another worker may have the messages', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    backend.store.commit = withDelay(clock, backend.store.commit.bind(backend.store));
    const handle = () => Promise.reject(new Error('no'));

    const response = createQueueHandler({ parse, handle }, backend)(
      sqsEvent('A1', 'A2'),
      contextWithTimeLeft(10_000),
    );
    await advanceTo(clock, 30_000);

    expect(failedIds(await response)).toEqual(['A1', 'A2']);
    expect(backend.visibility.calls).toEqual([]);
  });
});

describe('a message whose time is up before its handler starts', () => {
  it('is not processed, because another worker may have it', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    backend.store.read = withDelay(clock, backend.store.read.bind(backend.store));
    const run: string[] = [];
    const handle = async ({ id }: { readonly id: string }) => {
      run.push(id);
    };

    const redelivery = { Records: [sqsRecord('A1', { receives: 2 })] };
    const response = createQueueHandler({ parse, handle }, backend)(
      redelivery,
      contextWithTimeLeft(10_000),
    );
    await advanceTo(clock, 30_000);

    expect(failedIds(await response)).toEqual(['A1']);
    expect(run).toEqual([]);
  });
});
