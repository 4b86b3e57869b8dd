import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planDeadline } from '../../lib/batch/deadline.ts';
import type { Duration, Instant } from '../../lib/core/time.ts';
import type { HandlerContext } from '../../lib/index.ts';
import { seconds } from '../../lib/index.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  advanceTo,
  contextWithoutDeadline,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  flushPromises,
  ms,
  QueueBackend,
  RecordingVisibility,
  sqsEvent,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

describe('a deadline', () => {
  it.each([
    { end: 60_000, margin: 2_000, abortAt: 58_000, timeOutAt: 59_000, respondAt: 59_500 },
    { end: 60_000, margin: 20_000, abortAt: 40_000, timeOutAt: 41_000, respondAt: 55_000 },
    { end: 1_000, margin: 400, abortAt: 600, timeOutAt: 800, respondAt: 900 },
  ])(
    'at $end with a margin of $margin leaves a grace period and time to respond',
    ({ end, margin, ...steps }) => {
      expect(planDeadline(end as Instant, margin as Duration)).toEqual(steps);
    },
  );

  it('has its steps in order, and none after the end of the invocation', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 1e9 }),
        fc.integer({ min: 1, max: 1e6 }),
        (end, margin) => {
          const { abortAt, timeOutAt, respondAt } = planDeadline(
            end as Instant,
            margin as Duration,
          );

          expect(abortAt).toBeLessThan(timeOutAt);
          expect(timeOutAt).toBeLessThanOrEqual(respondAt);
          expect(respondAt).toBeLessThanOrEqual(end);
        },
      ),
    );
  });
});

const parse = String;
const forever = () => new Promise<never>(() => {});

/** Creates a handler whose messages take the given milliseconds. A message that is not listed never ends. */
function createSlowHandler(
  backend: QueueBackend,
  durations: Record<string, number>,
  concurrency = 10,
) {
  const started: string[] = [];
  const contexts: HandlerContext[] = [];
  const handler = createQueueHandler(
    {
      parse,
      concurrency,
      margin: seconds(2),
      async handle({ id }, context) {
        started.push(id);
        contexts.push(context);
        const duration = durations[id];
        await (duration === undefined ? forever() : backend.clock.sleep(ms(duration)));
      },
    },
    backend,
  );
  return { started, contexts, handler };
}

describe('a batch near its deadline', () => {
  it('acknowledges the messages that were done in time', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const { handler, started } = createSlowHandler(backend, { A1: 3_000, A2: 9_000, B1: 6_000 }, 1);

    const response = handler(sqsEvent('A1', 'A2', 'B1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);

    expect(failedIds(await response)).toEqual(['A2', 'B1']);
    expect(started).toEqual(['A1', 'A2']);
    expect(backend.log).toEqual(['message-done A1', 'message-not-started B1', 'message-failed A2']);
  });

  it('fires the abort signal when only the margin is left', async () => {
    const clock = createTestClock();
    const { handler, contexts } = createSlowHandler(new QueueBackend(clock), {});

    const response = handler(sqsEvent('A1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 7_999);
    const signal = contexts[0]?.signal;
    expect(signal?.aborted).toBe(false);
    expect(contexts[0]?.remaining()).toBe(1);
    await advanceTo(clock, 8_000);

    expect(signal?.aborted).toBe(true);
    expect(signal?.reason).toMatchObject({ name: 'Failure', code: 'deadline' });
    expect(contexts[0]?.remaining()).toBe(0);
    await advanceTo(clock, 10_000);
    await response;
  });

  it('acknowledges a message that ends within the grace period', async () => {
    const clock = createTestClock();
    const { handler } = createSlowHandler(new QueueBackend(clock), { A1: 8_900, B1: 9_100 });

    const response = handler(sqsEvent('A1', 'B1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);

    expect(failedIds(await response)).toEqual(['B1']);
  });

  it('fails a message that timed out, and defers the rest of its group', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const { handler } = createSlowHandler(backend, {});

    const response = handler(sqsEvent('A1', 'A2'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 9_000);

    expect(failedIds(await response)).toEqual(['A1', 'A2']);
    expect(backend.telemetry).toMatchObject([
      { kind: 'message-failed', messageId: 'A1', failure: { code: 'timed-out' } },
      { kind: 'message-deferred', messageId: 'A2', behind: 'A1' },
    ]);
  });

  it('returns unstarted messages at once, and timed-out messages after a backoff', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const { handler } = createSlowHandler(backend, { A1: 8_500 }, 2);

    const response = handler(
      sqsEvent('A1', 'A2', 'A3', 'B1', 'B2', 'C1', 'C2'),
      contextWithTimeLeft(10_000),
    );
    await advanceTo(clock, 8_000);
    expect(backend.visibility.timeouts).toEqual({ C1: 0, C2: 0 });
    await advanceTo(clock, 8_500);
    expect(backend.visibility.timeouts).toEqual({ A2: 0, A3: 0, C1: 0, C2: 0 });
    await advanceTo(clock, 9_000);

    expect(failedIds(await response)).toEqual(['A2', 'A3', 'B1', 'B2', 'C1', 'C2']);
    const { B1 = 0, B2 } = backend.visibility.timeouts;
    expect(B1).toBeGreaterThanOrEqual(2_000);
    expect(B2).toBe(B1 + 3_000);
  });

  it('starts nothing more if the timer fires slightly early', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend({
      now: () => Math.min(clock.now(), 7_999) as ReturnType<typeof clock.now>,
      sleep: (duration, signal) => clock.sleep(duration, signal),
      alarm: (time, callback) => clock.alarm(time, callback),
    });
    const { handler, started } = createSlowHandler(backend, { A1: 8_500 }, 1);

    const response = handler(sqsEvent('A1', 'A2', 'B1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);

    expect(failedIds(await response)).toEqual(['A2', 'B1']);
    expect(started).toEqual(['A1']);
  });

  it('responds in time even if a visibility change hangs', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock, { visibility: new RecordingVisibility(forever) });
    const { handler } = createSlowHandler(backend, {});

    const response = handler(sqsEvent('A1', 'A2'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 9_500);

    expect(failedIds(await response)).toEqual(['A1', 'A2']);
  });

  it('does not start a handler if parsing the body used up the time', async () => {
    const clock = createTestClock();
    let started = false;
    const handler = createQueueHandler(
      {
        async parse(text) {
          await clock.sleep(ms(8_500));
          return text;
        },
        async handle() {
          started = true;
        },
      },
      new QueueBackend(clock),
    );

    const response = handler(sqsEvent('A1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 20_000);

    expect(failedIds(await response)).toEqual(['A1']);
    expect(started).toBe(false);
  });

  it('leaves no timer behind', async () => {
    const clock = createTestClock();
    const { handler } = createSlowHandler(new QueueBackend(clock), { A1: 10 });

    const response = handler(sqsEvent('A1'), contextWithTimeLeft(10_000));
    await advanceTo(clock, 10);
    await response;

    expect(clock.next()).toBeUndefined();
  });

  it('has unlimited time if the context has no deadline', async () => {
    const clock = createTestClock();
    const { handler, contexts } = createSlowHandler(new QueueBackend(clock), { A1: 86_400_000 });

    const response = handler(sqsEvent('A1'), contextWithoutDeadline);
    await flushPromises();
    expect(contexts[0]?.remaining()).toBe(Number.POSITIVE_INFINITY);
    await advanceTo(clock, 86_400_000);

    expect(failedIds(await response)).toEqual([]);
  });

  it.each([{ remaining: 2_000 }, { remaining: 500 }, { remaining: 0 }])(
    'is refused if only $remaining ms are left and the margin is 2 s',
    async ({ remaining }) => {
      const { handler, started } = createSlowHandler(new QueueBackend(createTestClock()), {});

      await expect(handler(sqsEvent('A1'), contextWithTimeLeft(remaining))).rejects.toMatchObject({
        code: 'margin-too-long',
        message: expect.stringMatching(
          /^the setting "margin" \(2 s\) .* within (2 s|500 ms|0 ms), because /,
        ),
      });
      expect(started).toEqual([]);
    },
  );
});

describe('a batch of a standard queue near its deadline', () => {
  it('returns every unstarted message at once', async () => {
    const clock = createTestClock();
    const backend = new QueueBackend(clock);
    const { handler, started } = createSlowHandler(backend, {}, 1);
    const Records = ['A1', 'A2', 'A3'].map((name) => sqsRecord(name, { queue: standardQueue }));

    const response = handler({ Records }, contextWithTimeLeft(10_000));
    await advanceTo(clock, 10_000);

    expect(failedIds(await response)).toEqual(['A1', 'A2', 'A3']);
    expect(started).toEqual(['A1']);
    expect(backend.visibility.timeouts).toMatchObject({ A2: 0, A3: 0 });
  });
});
