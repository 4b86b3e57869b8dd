// The building blocks of the in-memory SQS queue for tests: its messages, their deduplication, and their groups.

import type { SQSRecord } from 'aws-lambda';
import { fatal } from '../../core/failures/failure.ts';
import { md5, parseGroupId } from '../../core/ids.ts';
import type { Clock, Random } from '../../core/ports/clock.ts';
import {
  countMessageBytes,
  type MessageAttributes,
  maxAttributes,
  type OutgoingMessage,
  toTypedAttribute,
} from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';
import { addDuration, type Duration, type Instant, minutes } from '../../core/time.ts';
import { mapValues } from '../../core/values/json.ts';

export interface MessageInput {
  readonly body: string;
  readonly group: string;
  readonly dedupId: string;
  readonly attributes?: MessageAttributes;
  readonly traceHeader?: string | undefined;
  readonly lineage?: Lineage;
  /** How long the message is hidden at first. */
  readonly delay?: Duration;
}

/**
 * The chain of queues that has caused a message. If the handler of queue A sends to B, and B's handler sends to C, the
 * message in C has the lineage `['A', 'B']`. We use it to imitate Lambda's recursive loop detection, which on AWS
 * relies on the X-Ray trace header.
 */
export type Lineage = readonly string[];

export interface StoredMessage extends MessageInput {
  readonly id: string;
  readonly sequenceNumber: string;
  readonly sentAt: Instant;
  /** When the message's retention period began. A move to another queue can restart that period. */
  readonly retainedSince: Instant;
  receiveCount: number;
  firstReceivedAt?: Instant;
  /** The time and handle of the last receive. */
  receivedAt?: Instant;
  receiptHandle?: string;
  visibleAt: Instant;
}

export function toMessageInput(
  message: OutgoingMessage & Pick<MessageInput, 'lineage'>,
): MessageInput {
  const { id, groupId, body, attributes, traceHeader, tenantId, lineage, delay } = message;
  return {
    body,
    // A message for a standard queue may name a tenant, which is sent as its `MessageGroupId` (SQS fair queues).
    group: tenantId ?? groupId,
    dedupId: id,
    ...(attributes && { attributes }),
    ...(traceHeader && { traceHeader }),
    ...(lineage && { lineage }),
    ...(delay !== undefined && { delay }),
  };
}

/** @throws Failure if SQS or SNS would refuse the message */
export function validateMessage(
  message: MessageInput,
  isFifo: boolean,
  maxBytes: number = sizeLimits.sqsMessage,
): void {
  const { group, body, dedupId } = message;
  parseGroupId(group);
  const size = countMessageBytes(message);
  if (body === '' || size > maxBytes)
    throw fatal(
      'message-size-invalid',
      `a message must have a body and at most ${maxBytes} bytes, got ${size}`,
    );
  const attributeCount = Object.keys(message.attributes ?? {}).length;
  if (attributeCount > maxAttributes)
    throw fatal(
      'message-size-invalid',
      `a message can have at most ${maxAttributes} attributes, got ${attributeCount}`,
    );
  if (isFifo && !/^[!-~]{1,128}$/.test(dedupId))
    throw fatal(
      'dedup-id-invalid',
      `a deduplication id must have 1 to 128 ASCII letters, digits or punctuation marks, got ${JSON.stringify(dedupId.slice(0, 140))} (${dedupId.length} characters)`,
    );
}

/** Formats a message as Lambda delivers it. Because of SQS fair queues, even a standard queue reports the group. */
export function createSqsRecord(
  message: StoredMessage,
  queueArn: string,
  isFifo: boolean,
): SQSRecord {
  const { body, sequenceNumber, dedupId, attributes = {}, traceHeader } = message;
  return {
    messageId: message.id,
    receiptHandle: message.receiptHandle ?? '',
    body,
    attributes: {
      ApproximateReceiveCount: String(message.receiveCount),
      SentTimestamp: String(message.sentAt),
      SenderId: 'local',
      ApproximateFirstReceiveTimestamp: String(message.firstReceivedAt),
      MessageGroupId: message.group,
      ...(traceHeader && { AWSTraceHeader: traceHeader }),
      ...(isFifo && { SequenceNumber: sequenceNumber, MessageDeduplicationId: dedupId }),
    },
    messageAttributes: mapValues(attributes, (attribute) => ({ ...toTypedAttribute(attribute) })),
    md5OfBody: md5(body),
    eventSource: 'aws:sqs',
    eventSourceARN: queueArn,
    awsRegion: 'local',
  };
}

const deduplicationInterval = minutes(5);

/**
 * Remembers each deduplication id for five minutes, even if its message is deleted. Ids apply per message group, as in
 * SQS's high-throughput mode.
 */
export class DeduplicationWindow {
  readonly #clock: Clock;
  readonly #entries = new Map<string, { messageId: string; expiresAt: Instant }>();
  #nextCleanup = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the id of the message that this one duplicates, if any. */
  findOriginal({ group, dedupId }: MessageInput): string | undefined {
    const entry = this.#entries.get(`${group} ${dedupId}`);
    return entry !== undefined && this.#clock.now() < entry.expiresAt ? entry.messageId : undefined;
  }

  add({ group, dedupId }: MessageInput, messageId: string): void {
    const now = this.#clock.now();
    const expiresAt = addDuration(now, deduplicationInterval);
    this.#entries.set(`${group} ${dedupId}`, { messageId, expiresAt });
    // Remove the expired ids, but at most once in five minutes, because that means looking at every entry.
    if (now < this.#nextCleanup) return;
    for (const [key, entry] of this.#entries) if (entry.expiresAt <= now) this.#entries.delete(key);
    this.#nextCleanup = expiresAt;
  }
}

/**
 * The non-empty groups of a queue. A group is available while its first message is visible. Adding a message, removing
 * one and picking a random available group all take constant time.
 */
export class MessageGroups {
  readonly #available: MessageGroup[] = [];
  readonly #groupsByKey = new Map<string, MessageGroup>();
  readonly #isVisible: (message: StoredMessage) => boolean;

  constructor(isVisible: (message: StoredMessage) => boolean) {
    this.#isVisible = isVisible;
  }

  add(key: string, message: StoredMessage): void {
    const group = this.#groupsByKey.get(key) ?? new MessageGroup();
    this.#groupsByKey.set(key, group);
    group.add(message);
    this.refresh(key);
  }

  delete(key: string, message: StoredMessage): void {
    this.#groupsByKey.get(key)?.delete(message);
    this.refresh(key);
  }

  /** Updates whether a group is available. Call this when a message of the group has become visible or hidden. */
  refresh(key: string): void {
    const group = this.#groupsByKey.get(key);
    if (group === undefined) return;
    const head = group.get(0);
    if (head === undefined) this.#groupsByKey.delete(key);
    const isAvailable = head !== undefined && this.#isVisible(head);
    const wasAvailable = this.#available[group.index] === group;
    if (isAvailable === wasAvailable) return;
    if (isAvailable) {
      this.#move(group, this.#available.length);
      return;
    }
    // Remove the group from the array in constant time, by moving the array's last group into its place.
    const last = this.#available.pop();
    if (last !== undefined && last !== group) this.#move(last, group.index);
  }

  hasAvailable(): boolean {
    return this.#available.length > 0;
  }

  /**
   * Yields the available groups in a random order, because SQS guarantees no order between groups. It is a lazy
   * Fisher-Yates shuffle: each round swaps a random unvisited group to the end of the unvisited part, and yields it.
   *
   * The caller may hide or delete the messages of the group that it has just received. If that makes the group
   * unavailable, `refresh` changes only the visited end of the array, so no group is skipped.
   */
  *inRandomOrder(random: Random): Generator<MessageGroup> {
    for (let index = this.#available.length - 1; index >= 0; index--) {
      const last = this.#available[index];
      const choice = this.#available[Math.floor(random.fraction() * (index + 1))];
      if (last === undefined || choice === undefined) return;
      this.#move(last, choice.index);
      this.#move(choice, index);
      yield choice;
    }
  }

  #move(group: MessageGroup, index: number): void {
    this.#available[index] = group;
    group.index = index;
  }
}

/**
 * The messages of one group, in order. Deleting a message leaves an empty slot at the front of the array, because with
 * `splice`, draining a group of 100,000 messages would take many seconds.
 */
export class MessageGroup {
  /** The group's position in the array of available groups. It is out of date while the group is unavailable. */
  index = 0;
  #slots: (StoredMessage | undefined)[] = [];
  /** The index of the first message. The slots before it are empty. */
  #head = 0;

  get(offset: number): StoredMessage | undefined {
    return this.#slots[this.#head + offset];
  }

  add(message: StoredMessage): void {
    this.#slots.push(message);
  }

  /** A deleted message is usually near the front, so we close the gap by shifting the few messages before it. */
  delete(message: StoredMessage): void {
    this.#slots.copyWithin(this.#head + 1, this.#head, this.#slots.indexOf(message, this.#head));
    this.#slots[this.#head] = undefined;
    this.#head += 1;
    // Drop the empty slots once there are at least 1,000 of them, and they make up half of the array.
    if (this.#head < 1_000 || this.#head < this.#slots.length / 2) return;
    this.#slots = this.#slots.slice(this.#head);
    this.#head = 0;
  }
}
