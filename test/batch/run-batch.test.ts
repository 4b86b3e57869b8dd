import { describe, expect, it } from 'vitest';
import { resolveBatchPolicy } from '../../lib/batch/options.ts';
import type { Outcome } from '../../lib/batch/outcome.ts';
import { runBatch } from '../../lib/batch/run-batch.ts';
import { parseSqsRecord } from '../../lib/batch/sqs-messages.ts';
import { transient } from '../../lib/core/failures/failure.ts';
import type { MessageContext } from '../../lib/core/invocation/handler-context.ts';
import { seconds } from '../../lib/core/time.ts';
import {
  advanceTo,
  contextWithTimeLeft,
  createTestClock,
  flushPromises,
  QueueBackend,
  sqsRecord,
} from '../support/sqs-events.ts';

const failed: Outcome = { kind: 'failed', failure: transient('busy', 'busy') };

/**
 * Starts a batch whose messages run until the test ends them. The group of a message is its id without the last digit.
 */
function startBatch(concurrency: number, ...ids: string[]) {
  const clock = createTestClock();
  const backend = new QueueBackend(clock);
  const resolvers = new Map<string, (outcome: Outcome) => void>();
  const contexts = new Map<string, MessageContext>();
  const policy = resolveBatchPolicy({ concurrency, margin: seconds(2) }, backend);
  const unacknowledged = runBatch(
    policy,
    contextWithTimeLeft(10_000),
    {
      messages: ids,
      orderKey: (id) => id.slice(0, -1),
      describe: (id) => parseSqsRecord(sqsRecord(id)),
      process(id, context) {
        contexts.set(id, context);
        return new Promise((resolve) => resolvers.set(id, resolve));
      },
    },
    (messages) => messages,
  );
  return {
    clock,
    contexts,
    unacknowledged,
    telemetry: backend.telemetry,
    startedIds: () => [...resolvers.keys()],
    async end(id: string, outcome: Outcome = { kind: 'done' }) {
      resolvers.get(id)?.(outcome);
      await flushPromises();
    },
  };
}

describe('runBatch', () => {
  it('accepts groups that are named like properties of Object', () => {
    const batch = startBatch(10, '__proto__1', 'constructor1', '__proto__2');

    expect(batch.startedIds()).toEqual(['__proto__1', 'constructor1']);
  });

  it('limits the groups that run in parallel, and starts the next when one ends', async () => {
    const batch = startBatch(2, 'A1', 'B1', 'C1', 'D1');
    expect(batch.startedIds()).toEqual(['A1', 'B1']);

    await batch.end('B1', failed);

    expect(batch.startedIds()).toEqual(['A1', 'B1', 'C1']);
  });

  it.each<Outcome>([failed, { kind: 'deferred' }])(
    'stops a group at a $kind message, and defers the rest',
    async (outcome) => {
      const batch = startBatch(10, 'A1', 'A2', 'A3', 'A4');

      await batch.end('A1');
      await batch.end('A2', outcome);

      expect(await batch.unacknowledged).toEqual(['A2', 'A3', 'A4']);
      expect(batch.startedIds()).toEqual(['A1', 'A2']);
      expect(batch.telemetry).toMatchObject([
        { messageId: 'A1', kind: 'message-done' },
        { messageId: 'A2', kind: `message-${outcome.kind}` },
        { messageId: 'A3', kind: 'message-deferred', behind: 'A2' },
        { messageId: 'A4', kind: 'message-deferred', behind: 'A2' },
      ]);
    },
  );

  it('reports a message as a duplicate if its handler has marked it as one', async () => {
    const batch = startBatch(10, 'A1', 'B1');

    batch.contexts.get('A1')?.markDuplicate?.('event-1');
    await batch.end('A1');
    await batch.end('B1');

    expect(batch.telemetry).toMatchObject([
      { messageId: 'A1', kind: 'message-duplicate', inboxId: 'event-1' },
      { messageId: 'B1', kind: 'message-done' },
    ]);
  });

  it('stops waiting groups at the deadline, and running groups after their current message', async () => {
    const batch = startBatch(1, 'A1', 'A2', 'A3', 'B1', 'B2');

    await advanceTo(batch.clock, 8_000);
    await batch.end('A1');

    expect(await batch.unacknowledged).toEqual(['A2', 'A3', 'B1', 'B2']);
    expect(batch.startedIds()).toEqual(['A1']);
    expect(batch.telemetry).toMatchObject([
      { messageId: 'B1', kind: 'message-not-started', behind: undefined },
      { messageId: 'B2', kind: 'message-not-started', behind: 'B1' },
      { messageId: 'A1', kind: 'message-done' },
      { messageId: 'A2', kind: 'message-not-started', behind: undefined },
      { messageId: 'A3', kind: 'message-not-started', behind: 'A2' },
    ]);
  });
});
