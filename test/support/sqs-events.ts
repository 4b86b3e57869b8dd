import type { Context, SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';
import { systemClock } from '../../lib/core/invocation/system-clock.ts';
import type { Backend } from '../../lib/core/ports/backend.ts';
import type { Clock } from '../../lib/core/ports/clock.ts';
import type { OutgoingMessage, Sender } from '../../lib/core/ports/sender.ts';
import type { Visibility, VisibilityChange } from '../../lib/core/ports/visibility.ts';
import { tables, targets } from '../../lib/core/stored/names.ts';
import type { TelemetryEvent } from '../../lib/core/telemetry/telemetry-event.ts';
import type { Duration, Instant } from '../../lib/core/time.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';

export const fifoQueue = 'arn:aws:sqs:eu-central-1:000000000000:orders.fifo';
export const standardQueue = 'arn:aws:sqs:eu-central-1:000000000000:orders';

/** Creates an SQS record. For the name `A1`, the group is `A` and the message id is `A1`. */
export function sqsRecord(name: string, options: RecordOptions = {}): SQSRecord {
  const { receives = 1, sentAt = 0, queue = fifoQueue, body = JSON.stringify({ name }) } = options;
  return {
    messageId: options.id ?? name,
    receiptHandle: `handle-${name}`,
    body,
    attributes: {
      ApproximateReceiveCount: String(receives),
      SentTimestamp: String(sentAt),
      ApproximateFirstReceiveTimestamp: String(sentAt),
      SenderId: 'sender',
      MessageDeduplicationId: name,
      SequenceNumber: name.slice(1).padStart(20, '0'),
      MessageGroupId: options.group ?? name.slice(0, 1),
    },
    messageAttributes: {},
    md5OfBody: '',
    eventSource: 'aws:sqs',
    eventSourceARN: queue,
    awsRegion: 'eu-central-1',
  };
}

export interface RecordOptions {
  readonly id?: string;
  readonly receives?: number;
  readonly sentAt?: number;
  readonly queue?: string;
  readonly body?: string;
  readonly group?: string;
}

/** Creates a batch of a FIFO queue, with the records in the given order. */
export const sqsEvent = (...names: string[]): SQSEvent => ({
  Records: names.map((name) => sqsRecord(name)),
});

/** Creates a Lambda context with this many milliseconds left. */
export const contextWithTimeLeft = (remaining: number): Context =>
  ({ getRemainingTimeInMillis: () => remaining, awsRequestId: 'r-1' }) as Context;

export const contextWithoutDeadline = {} as Context;

/** Returns the ids of the messages that stay in the queue. */
export const failedIds = ({ batchItemFailures }: SQSBatchResponse): string[] =>
  batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);

/** Records the visibility changes, and responds to each with the given result. */
export class RecordingVisibility implements Visibility {
  readonly calls: { readonly queue: string; readonly entries: readonly VisibilityChange[] }[] = [];
  readonly #respond: () => Promise<'hidden' | 'lost' | 'outage'>;

  constructor(respond: () => Promise<'hidden' | 'lost' | 'outage'> = async () => 'hidden') {
    this.#respond = respond;
  }

  async changeVisibility(queue: string, entries: readonly VisibilityChange[]) {
    this.calls.push({ queue, entries });
    const result = await this.#respond();
    return entries.map(() => result);
  }

  /** The visibility timeouts in milliseconds, by the name of the record. */
  get timeouts(): Record<string, number> {
    const all = this.calls.flatMap(({ entries }) => entries);
    return Object.fromEntries(
      all.map(({ receiptHandle, timeout }) => [receiptHandle.slice('handle-'.length), timeout]),
    );
  }
}

/** A backend for queue handlers. It records dead letters, visibility changes and telemetry, and has no bucket. */
export class QueueBackend implements Backend {
  readonly store = new MemoryStore({ [tables.messages]: {}, own: {} });
  readonly sent: { readonly target: string; readonly entry: OutgoingMessage }[] = [];
  readonly sender: Sender = {
    knows: (target) => target === targets.deadLetters,
    countMessages: async () => 0,
    send: async (target, entries) => {
      this.sent.push(...entries.map((entry) => ({ target, entry })));
      return entries.map(() => ({ kind: 'sent' }));
    },
  };
  readonly clock: Clock;
  readonly visibility: RecordingVisibility;
  readonly random: Backend['random'];
  readonly telemetry: TelemetryEvent[] = [];

  constructor(
    clock: Clock = systemClock,
    options: {
      readonly visibility?: RecordingVisibility;
      readonly random?: Backend['random'];
    } = {},
  ) {
    this.clock = clock;
    this.visibility = options.visibility ?? new RecordingVisibility();
    this.random = options.random ?? new SeededRandom(7, clock);
  }

  readonly observe = (event: TelemetryEvent): void => {
    this.telemetry.push(event);
  };
  get bucket(): never {
    throw new Error('this backend has no bucket');
  }

  /** The telemetry events, each as its kind and message id. */
  get log(): string[] {
    return this.telemetry.map(
      (event) => `${event.kind} ${'messageId' in event ? event.messageId : ''}`,
    );
  }
}

/** Always picks the longest delay. */
export const maxRandom: Backend['random'] = { fraction: () => 1 - Number.EPSILON, ulid: () => '' };

/** Creates a clock that only the test advances. */
export const createTestClock = (start = 0): VirtualClock => new VirtualClock(start as Instant);

export const ms = (length: number): Duration => length as Duration;

/** Runs all code that is not waiting for a timer. */
export const flushPromises = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Advances a clock, and runs the code that becomes due on the way. */
export async function advanceTo(clock: VirtualClock, moment: number): Promise<void> {
  do await flushPromises();
  while (clock.step(moment as Instant));
  await flushPromises();
}
