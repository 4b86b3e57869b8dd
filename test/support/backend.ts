import type { Context, SQSEvent, SQSRecord } from 'aws-lambda';
import type { DeployedJobs } from '../../lib/core/ports/backend.ts';
import type { OutgoingMessage, SendResult } from '../../lib/core/ports/sender.ts';
import type { Row } from '../../lib/core/ports/store.ts';
import type { VisibilityChange } from '../../lib/core/ports/visibility.ts';
import { createJobId, jobRowKey } from '../../lib/core/stored/job-keys.ts';
import { jobIndexes, tables, targets } from '../../lib/core/stored/names.ts';
import type { TelemetryEvent } from '../../lib/core/telemetry/telemetry-event.ts';
import { minutes } from '../../lib/core/time.ts';
import { ChangeStream } from '../../lib/local/dynamodb/change-stream.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { MemoryBucket } from '../../lib/local/memory-bucket.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime, unpackRow } from './job-rows.ts';

/** Creates an in-memory backend that records sent messages, visibility changes and telemetry. */
export function createTestBackend() {
  const clock = new VirtualClock(testTime(0));
  const random = new SeededRandom(1, clock);
  const stream = new ChangeStream(tables.jobs, clock, 1);
  const store = new MemoryStore({
    [tables.jobs]: { stream, indexes: jobIndexes, ttl: 'ttl' },
    [tables.messages]: { ttl: 'ttl' },
    own: {},
  });
  const telemetry: TelemetryEvent[] = [];
  const sent: { target: string; entry: OutgoingMessage }[] = [];
  const sentEarly: OutgoingMessage[] = [];
  const hidden: VisibilityChange[] = [];
  const sendResults: SendResult[][] = [];
  const deployed: Record<string, DeployedJobs[string]> = { count: {} };
  const storedJob = (name: string, key: string): Row =>
    store.peek(tables.jobs, jobRowKey(createJobId(name, key))) ?? {};
  return {
    clock,
    random,
    store,
    stream,
    bucket: new MemoryBucket('results', clock),
    sender: {
      knows: () => true,
      countMessages: async (): Promise<number | undefined> => 0,
      /** Returns the next results that the test has queued. Otherwise it accepts all messages. */
      async send(
        target: string,
        messages: readonly OutgoingMessage[],
      ): Promise<readonly SendResult[]> {
        if (messages[0]?.isEarly && target !== targets.events) {
          sentEarly.push(...messages);
          return messages.map(() => ({ kind: 'sent' }));
        }
        const results = sendResults.shift() ?? messages.map(() => ({ kind: 'sent' as const }));
        for (const [i, entry] of messages.entries())
          if (results[i]?.kind === 'sent') sent.push({ target, entry });
        return results;
      },
    },
    visibility: {
      async changeVisibility(_queue: string, messages: readonly VisibilityChange[]) {
        hidden.push(...messages.map(({ receiptHandle, timeout }) => ({ receiptHandle, timeout })));
        return messages.map(() => 'hidden' as const);
      },
    },
    observe: (event: TelemetryEvent) => {
      telemetry.push(event);
    },
    readDeployedJobs: async (): Promise<DeployedJobs> => deployed,
    /** The timer wakes only jobs of these kinds. A test adds its own, or gives them a retention or a limit. */
    deployed,
    telemetry,
    sent,
    /** The job messages that callers and workers send are kept apart, and use up no `sendResults`. */
    sentEarly,
    hidden,
    sendResults,
    job(name: string, key: string): Row {
      return unpackRow(storedJob(name, key));
    },
    storedJob,
    kinds: () => telemetry.map(({ kind }) => kind),
  };
}

export type TestBackend = ReturnType<typeof createTestBackend>;

/** Creates a Lambda context whose remaining time follows the backend's clock. */
export function createContext(
  backend: { readonly clock: VirtualClock },
  time = minutes(1),
): Context {
  const end = backend.clock.now() + time;
  return {
    awsRequestId: `request-${backend.clock.now()}`,
    getRemainingTimeInMillis: () => Math.max(0, end - backend.clock.now()),
  } as Context;
}

/** Creates a record of a FIFO queue. By default, the id `A1` means group `A` and sequence number 1. */
export function createRecord(
  id: string,
  overrides: Partial<SQSRecord> & { readonly group?: string } = {},
): SQSRecord {
  const { group = id[0] ?? 'A', ...rest } = overrides;
  return {
    messageId: id,
    receiptHandle: `handle-${id}`,
    body: '{}',
    attributes: {
      ApproximateReceiveCount: '1',
      SentTimestamp: String(testTime(0)),
      SenderId: 'sender',
      ApproximateFirstReceiveTimestamp: String(testTime(0)),
      MessageGroupId: group,
      SequenceNumber: id.slice(1).padStart(20, '0'),
    },
    messageAttributes: {},
    md5OfBody: '',
    eventSource: 'aws:sqs',
    eventSourceARN: 'arn:aws:sqs:eu-west-1:000000000000:queue.fifo',
    awsRegion: 'eu-west-1',
    ...rest,
  };
}

export const createSqsEvent = (...records: readonly SQSRecord[]): SQSEvent => ({
  Records: [...records],
});
