import { describe, expect, it } from 'vitest';
import { done } from '../../lib/batch/answers.ts';
import type { BatchPromise } from '../../lib/batch/returned-values.ts';
import { type Duration, fifoHandler, minutes, seconds } from '../../lib/index.ts';
import {
  contextWithoutDeadline,
  failedIds,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';
import { hang, TestWorker } from '../support/worker.ts';

function createHandler(work: (names: string[]) => BatchPromise = async () => {}) {
  const calls: string[] = [];
  const handler = fifoHandler({
    parse: (text) => text,
    observe: () => {},
    handleBatch(messages) {
      const names = messages.map(({ body }) => body);
      calls.push(names.join(' '));
      return work(names);
    },
  });
  return { handler, calls };
}

const record = (name: string) => sqsRecord(name, { body: name });

describe('handleBatch without a backend', () => {
  it('reports the message that makes a call throw, and the rest of its group', async () => {
    const { handler } = createHandler(async (names) => {
      if (names.includes('A2')) throw new Error('no');
    });
    const Records = ['A1', 'A2', 'B1', 'A3'].map(record);
    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A2', 'A3']);
  });

  it('never gets a body that a failed call has changed', async () => {
    const saved: number[] = [];
    const handler = fifoHandler({
      parse: () => ({ amount: 5 }),
      observe: () => {},
      async handleBatch(messages) {
        for (const { body } of messages) body.amount *= 100;
        if (messages.length > 1) throw new Error('deadlock');
        saved.push(...messages.map(({ body }) => body.amount));
      },
    });
    await handler({ Records: ['A1', 'A2'].map(record) }, contextWithoutDeadline);
    expect(saved).toEqual([500, 500]);
  });

  it('gets a message that can be parsed only after the one before it is done', async () => {
    const saved: string[] = [];
    const handler = fifoHandler({
      parse(name) {
        if (name === 'A2' && !saved.includes('A1')) throw new Error('unknown order');
        return name;
      },
      observe: () => {},
      handleBatch: async (messages) => void saved.push(...messages.map(({ body }) => body)),
    });
    await handler({ Records: ['A1', 'A2'].map(record) }, contextWithoutDeadline);
    expect(saved).toEqual(['A1', 'A2']);
  });

  it('gets the messages of a standard queue together', async () => {
    const { handler, calls } = createHandler();
    const Records = ['A1', 'A2'].map((body) => sqsRecord(body, { body, queue: standardQueue }));
    await handler({ Records }, contextWithoutDeadline);
    expect(calls).toEqual(['A1 A2']);
  });

  it('never takes the only error that it returns for that of the first message', async () => {
    const { handler } = createHandler(async (names) =>
      names.includes('A3') ? [new Error('no')] : undefined,
    );
    const Records = ['A1', 'A2', 'A3'].map(record);
    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A3']);
  });

  it('is refused beside handle, and if it is no function', () => {
    // @ts-expect-error
    expect(() => fifoHandler({ parse: String, handle: hang, handleBatch: hang })).toThrow(
      'either "handle" or "handleBatch"',
    );
    // @ts-expect-error
    expect(() => fifoHandler({ parse: String, handleBatch: true })).toThrow(
      '"handleBatch" must be a function, got boolean',
    );
  });

  it('does not acknowledge writes that it cannot commit', async () => {
    // @ts-expect-error
    const { handler } = createHandler(async () => [undefined, done({ writes: [] })]);
    const Records = ['A1', 'A2'].map(record);
    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A2']);
  });
});

describe('handleBatch in a worker', () => {
  it('gets whole groups with one free slot, while other groups wait for it', async () => {
    const test = new TestWorker({ concurrency: 1 });
    const { handler, calls } = createHandler(() => test.clock.sleep(seconds(10)));
    test.send('W1');
    test.start(handler);
    await test.advance(1);
    test.send('A1', 'A2', 'B1', 'B2');
    await test.advance(14);
    expect(calls).toHaveLength(2);
    await test.advance(20);
    expect(calls.toSorted()).toEqual(['A1 A2', 'B1 B2', 'W1']);
    expect(test.visibleAt()).toEqual({});
  });

  /** Lets a worker with one slot receive three groups at once. */
  async function startBusyWorker(callTime: Duration) {
    const test = new TestWorker({ concurrency: 1 });
    const { handler, calls } = createHandler(async ([name]) =>
      name === 'W1' ? undefined : test.clock.sleep(callTime),
    );
    test.send('W1');
    test.start(handler);
    await test.advance(1);
    test.send('A1', 'A2', 'B1', 'B2', 'C1', 'C2');
    return { test, calls };
  }

  it.each([45, 60, 600])(
    'receives groups only once if they wait for calls of %i s',
    async (time) => {
      const { test, calls } = await startBusyWorker(seconds(time));
      await test.advance(3 * time + 1);
      expect(calls.toSorted()).toEqual(['A1 A2', 'B1 B2', 'C1 C2', 'W1']);
      expect(test.visibleAt()).toEqual({});
    },
  );

  it('leaves a group to other workers after half an hour without a slot', async () => {
    const { test } = await startBusyWorker(minutes(60));
    const countVisible = () =>
      Object.values(test.visibleAt()).filter((time) => time <= test.seconds).length;
    await test.advance(29 * 60);
    expect(countVisible()).toBe(0);
    await test.advance(6 * 60);
    expect(countVisible()).toBe(4);
  });

  it('keeps all messages of a long call hidden', async () => {
    const test = new TestWorker();
    const { handler, calls } = createHandler(async (names) => {
      if (names.length > 1) await test.clock.sleep(minutes(10));
    });
    test.send('A1', 'A2', 'A3');
    test.start(handler);
    await test.advance(601);
    expect(calls).toEqual(['A1', 'A2 A3']);
    expect(test.visibleAt()).toEqual({});
  });

  it('returns waiting groups at once in a shutdown, and running ones after its timeout', async () => {
    const test = new TestWorker({ concurrency: 1 });
    const { handler, calls } = createHandler(async ([name]) =>
      name === 'W1' ? undefined : hang(),
    );
    test.send('W1');
    test.start(handler);
    await test.advance(1);
    test.send('A1', 'A2', 'B1', 'B2');
    await test.advance(9);
    test.worker.stop();
    await test.advance(30);
    // The queue chooses which group comes first.
    expect(calls).toHaveLength(2);
    expect(Object.values(test.visibleAt()).toSorted()).toEqual([10, 10, 36, 39]);
  });
});
