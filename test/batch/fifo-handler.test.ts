import { afterEach, describe, expect, it, vi } from 'vitest';
import { retryLater } from '../../lib/batch/answers.ts';
import { fifoHandler, minutes, permanent } from '../../lib/index.ts';
import {
  contextWithoutDeadline,
  contextWithTimeLeft,
  failedIds,
  fifoQueue,
  sqsEvent,
  sqsRecord,
} from '../support/sqs-events.ts';

afterEach(() => {
  vi.useRealTimers();
});

describe('a fifoHandler', () => {
  it('logs each failure as one line of JSON, without the body', async () => {
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    const handler = fifoHandler({
      parse: String,
      async handle({ id }) {
        if (id === 'A1') throw permanent('no-stock', 'nothing left', { facts: { shelf: 7 } });
      },
    });
    const Records = [
      sqsRecord('A1', { body: 'secret', receives: 2 }),
      sqsRecord('A2'),
      sqsRecord('B1'),
    ];

    await handler({ Records }, contextWithoutDeadline);

    const lines = write.mock.calls.map(([line]) => String(line));
    write.mockRestore();
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(/^[^\n]*\n$/);
    expect(lines[0]).not.toContain('secret');
    expect(JSON.parse(lines[0] ?? '')).toMatchObject({
      kind: 'message-failed',
      code: 'no-stock',
      message: 'nothing left',
      facts: { shelf: 7 },
      queue: fifoQueue,
      groupId: 'A',
      messageId: 'A1',
      attempt: 2,
    });
  });

  it('leaves a message and the rest of its group in the queue after retryLater', async () => {
    // The types forbid this: only defineQueue has retryLater.
    const later = async () => retryLater({ after: minutes(1) }) as never;
    const handler = fifoHandler({ parse: String, observe: () => {}, handle: later });

    expect(failedIds(await handler(sqsEvent('A1', 'A2'), contextWithTimeLeft(10_000)))).toEqual([
      'A1',
      'A2',
    ]);
  });

  it('meets its deadline by the system clock', async () => {
    vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] });
    const handler = fifoHandler({
      parse: String,
      observe: () => {},
      handle: ({ id }) => (id === 'A1' ? Promise.resolve(undefined) : new Promise(() => {})),
    });

    const response = handler(sqsEvent('A1', 'A2', 'B1'), contextWithTimeLeft(10_000));
    await vi.advanceTimersByTimeAsync(9_000);

    expect(failedIds(await response)).toEqual(['A2', 'B1']);
    expect(vi.getTimerCount()).toBe(0);
  });
});
