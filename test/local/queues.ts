import type { SQSRecord } from 'aws-lambda';
import type { Duration } from '../../lib/core/time.ts';
import { addDuration, minutes } from '../../lib/core/time.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { MemoryQueue, type MemoryQueueSettings } from '../../lib/local/sqs/fifo-queue.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';

/** Creates a queue with a visibility timeout of one minute and its own clock. */
export function createQueue({
  seed = 1,
  ...overrides
}: Partial<MemoryQueueSettings> & { seed?: number } = {}) {
  const clock =
    overrides.clock instanceof VirtualClock ? overrides.clock : new VirtualClock(testTime(0));
  const random = overrides.random ?? new SeededRandom(seed, clock);
  const settings = {
    name: 'queue.fifo',
    visibilityTimeout: minutes(1),
    ...overrides,
    clock,
    random,
  };
  const queue = new MemoryQueue(settings);
  return {
    queue,
    clock,
    random,
    send: (...names: readonly string[]): void => {
      for (const name of names) queue.send(messageNamed(name));
    },
    receive: (count = 10): readonly SQSRecord[] => queue.receive(count),
    /** Receives messages and returns their bodies. */
    bodies: (count = 10): readonly string[] => queue.receive(count).map(({ body }) => body),
    counts: (): Readonly<Record<string, number>> =>
      Object.fromEntries(queue.messages().map(({ body, receiveCount }) => [body, receiveCount])),
  };
}

/** Creates a message whose group is the first letter of its name, so `A1` belongs to group A. */
export const messageNamed = (name: string) => ({
  body: name,
  group: name[0] ?? 'A',
  dedupId: `dedup-${name}`,
});

/** Advances the clock and fires its alarms, without waiting for promises. */
export function advanceSync(clock: VirtualClock, duration: Duration): void {
  const end = addDuration(clock.now(), duration);
  while (clock.step(end));
}

/** Returns the receipt handle of the only record with this body. */
export function findHandle(records: readonly SQSRecord[], body: string): string {
  const found = records.filter((record) => record.body === body);
  if (found.length !== 1 || found[0] === undefined)
    throw new Error(`${found.length} records have the body ${body}`);
  return found[0].receiptHandle;
}

/** Receives and deletes up to ten messages, in the format of the sender's contract. */
export function drainQueue(queue: MemoryQueue) {
  const records = queue.receive(10);
  for (const { receiptHandle } of records) queue.delete(receiptHandle);
  return records.map(({ body, attributes, messageAttributes }) => ({
    body,
    group: attributes.MessageGroupId ?? '',
    attributes: Object.fromEntries(
      Object.entries(messageAttributes).map(([name, { stringValue = '' }]) => [name, stringValue]),
    ),
  }));
}
