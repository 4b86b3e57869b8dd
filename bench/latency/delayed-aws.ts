import { setTimeout as sleep } from 'node:timers/promises';
import type { PublishBatchInput } from '@aws-sdk/client-sns';
import type { SendMessageBatchRequest } from '@aws-sdk/client-sqs';
import type { Context, SQSEvent } from 'aws-lambda';
import type { Backend } from 'lanekeeper';
import type { QueueAddress } from '../../lib/aws/sqs/queues.ts';
import { relayHandler } from '../../lib/jobs/outbox/relay.ts';
import { pollStream, StreamSource } from '../../test/aws/support/emulator-tools.ts';
import { QueueSource } from '../../test/aws/support/queue-source.ts';
import { interceptSdkCalls } from './sdk-calls.ts';
import type { Timeline } from './timeline.ts';

type QueueHandler = (event: SQSEvent, context: Context) => Promise<unknown>;

/** Adds the delays of AWS to the emulator, and does the work of Lambda's event source mappings. */
export class DelayedAws {
  readonly endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
  readonly timeline: Timeline;
  /** By the address to which messages are sent. */
  readonly #mappings = new Map<string, () => Promise<void>>();
  /** The delay of each operation in the current round, in milliseconds. */
  readonly #roundTrips = new Map<string, number>();
  readonly #tasks: Promise<void>[] = [];
  readonly #stop = new AbortController();

  constructor(timeline: Timeline) {
    this.timeline = timeline;
    interceptSdkCalls(({ operation, input }, send) => {
      const roundTrip = this.#roundTrips.get(operation) ?? pickRoundTrip();
      this.#roundTrips.set(operation, roundTrip);
      // A long poll is waiting at SQS already, so only its response has to travel.
      if (operation === 'ReceiveMessage') return send().finally(() => sleep(roundTrip / 2));
      return delay(roundTrip, async () => {
        const output = await send();
        if (operation === 'SendMessageBatch' || operation === 'PublishBatch') this.#deliver(input);
        return output;
      });
    });
  }

  /** Picks new delays. Within a round, all contestants get the same ones, so that luck doesn't decide a comparison. */
  startRound(): void {
    this.#roundTrips.clear();
  }

  /**
   * Invokes a handler for the messages that are sent to `address`: the queue, or a topic in front of it.
   *
   * SQS answers a long poll as soon as it has a message. So each send triggers a receive here, and the result doesn't
   * depend on how often the emulator looks at its queues.
   */
  mapQueue(queue: QueueAddress, handler: QueueHandler, address = queue.url): void {
    const source = new QueueSource(this.endpoint, queue, 0);
    this.#mappings.set(address, async () => {
      const Records = [...(await source.receive(AbortSignal.timeout(10_000)))];
      if (Records.length === 0) return;
      await handler({ Records }, createContext());
      await source.delete(Records);
    });
  }

  /** Like Lambda, the poller reads an idle stream 4 times a second, and again at once after a read with records. */
  startRelay(table: string, backend: Backend): void {
    const relay = relayHandler(backend);
    const poller = pollStream({
      source: new DelayedStream(this.endpoint, table),
      invoke: (event) => relay(event, createContext()),
      signal: this.#stop.signal,
      emit: (event) => 'reason' in event && console.error(event.reason),
    });
    this.#tasks.push(poller);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    for (const task of this.#tasks) await task;
  }

  #deliver(request: Partial<SendMessageBatchRequest & PublishBatchInput>): void {
    const { Entries = [], PublishBatchRequestEntries: events = [] } = request;
    const invoke = this.#mappings.get(request.QueueUrl ?? request.TopicArn ?? '');
    if (invoke === undefined) return;
    const delays = new Set(Entries.map(({ DelaySeconds = 0 }) => DelaySeconds));
    for (const seconds of events.length > 0 ? [0] : delays)
      this.#tasks.push(seconds === 0 ? invoke() : sleep(seconds * 1_000).then(invoke));
  }
}

/** Creates the Lambda context of an invocation that starts now. */
function createContext(): Context {
  const deadline = Date.now() + 8_000;
  const getRemainingTimeInMillis = () => Math.max(0, deadline - Date.now());
  return { awsRequestId: `request-${deadline}`, getRemainingTimeInMillis } as Context;
}

class DelayedStream extends StreamSource {
  override read(iterator: string) {
    return delay(pickRoundTrip(), () => super.read(iterator));
  }
}

async function delay<T>(roundTrip: number, request: () => Promise<T>): Promise<T> {
  const oneWay = roundTrip / 2;
  await sleep(Math.round(oneWay));
  return request().finally(() => sleep(Math.round(oneWay)));
}

/** 5 to 15 ms is an assumption. The emulator's own time comes on top. */
const pickRoundTrip = () => 5 + 10 * Math.random();
