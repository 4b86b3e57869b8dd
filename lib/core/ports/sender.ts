/*
 * Defines `Sender`, the interface through which lanekeeper sends messages, and the checks that its implementations for
 * AWS and for in-memory tests share.
 */

import { fatal } from '../failures/failure.ts';
import type { GroupId } from '../ids.ts';
import { type Duration, minutes } from '../time.ts';
import { countBytes } from '../values/json.ts';
import type { InvocationScope } from './invocation-scope.ts';

/** Sends messages to SQS, SNS or EventBridge. A `target` is a logical name such as `events`, or a queue's ARN. */
export interface Sender {
  /** Whether a queue or topic of this name is configured. Handlers check this when they start. */
  knows(target: string): boolean;
  /**
   * Sends 1 to 10 messages, and returns their results in the same order. No two may share a group.
   *
   * `scope` says whether the caller's invocation is still running. Once it has ended, nothing is sent, not even a
   * retry, and the result is `outage`.
   */
  send(
    target: string,
    messages: readonly OutgoingMessage[],
    scope?: InvocationScope,
  ): Promise<readonly SendResult[]>;
  /**
   * Returns about how many messages are visible in a queue, or `undefined` if that can't be found out. Never rejects.
   */
  countMessages(target: string): Promise<number | undefined>;
}

/** A message for a {@link Sender}. */
export interface OutgoingMessage {
  /** The deduplication id. It stays the same when the message is sent again. */
  readonly id: string;
  readonly groupId: GroupId;
  readonly body: string;
  readonly attributes?: MessageAttributes;
  /**
   * The X-Ray trace header. Set it when you copy a message, for example to a dead-letter queue, so that the copy keeps
   * the original's trace. Only SQS accepts it.
   *
   * @default the header of the running invocation
   */
  readonly traceHeader?: string;
  /** The `MessageGroupId` for a standard queue, where it names a tenant (SQS fair queues). @default none */
  readonly tenantId?: string;
  /**
   * Marks an *early send*. A job's messages and events are normally sent by the relay, a Lambda function that reads the
   * table's stream. To save time, the process that changed the job may also send a copy directly.
   *
   * The early copy must not change what happens. It may therefore only go to a FIFO queue or topic, which drops the
   * second copy. It is also exempt from Lambda's recursive loop detection (see {@link isUntraced}). The
   * messages that wake the PostgreSQL outbox's handler have this flag too, in order to get that exemption.
   */
  readonly isEarly?: true;
  /**
   * How long a standard queue hides the message at first, in whole seconds and up to 15 minutes. A delayed message is
   * exempt from the recursive loop detection too.
   */
  readonly delay?: Duration;
}

/**
 * Whether a message must be sent without an X-Ray header. Lambda counts a chain of invocations in that header, and
 * stops a long chain as a recursive loop. Without the header, the message doesn't continue the chain.
 */
export function isUntraced({ isEarly, delay }: OutgoingMessage): boolean {
  return isEarly === true || delay !== undefined;
}

/** `fifo` is a FIFO queue or topic. */
export type TargetType = 'fifo' | 'standard-queue' | 'other';

/** SQS's limit for `DelaySeconds`, which a FIFO queue doesn't take per message (API reference, SendMessage). */
const maxDelay = minutes(15);

/** Returns the reason if a message's `isEarly` or `delay` is invalid for this target, and otherwise `undefined`. */
export function findTimingProblem(
  { isEarly, delay }: OutgoingMessage,
  target: string,
  type: TargetType,
): string | undefined {
  if (isEarly && type !== 'fifo')
    return `the target "${target}" must be a FIFO queue or a FIFO topic, because lanekeeper may send this message twice, and only FIFO queues and topics drop duplicates`;
  if (delay === undefined) return undefined;
  if (type !== 'standard-queue')
    return `the target "${target}" must be a standard queue, because this message has a delay`;
  if (delay >= 0 && delay <= maxDelay && delay % 1_000 === 0) return undefined;
  return `a delay must be whole seconds from 0 to ${maxDelay / 1_000}, got ${delay / 1_000}`;
}

/** The attributes of a message, by name. A plain string has the type `String`. */
export type MessageAttributes = Readonly<Record<string, string | TypedAttribute>>;

/** An attribute as Lambda delivers it. It has one of the two values. */
export interface TypedAttribute {
  /** `String`, `Number` or `Binary`, with an optional label as in `String.json`. */
  readonly dataType: string;
  readonly stringValue?: string | undefined;
  /** In Base64. */
  readonly binaryValue?: string | undefined;
}

export function toTypedAttribute(attribute: string | TypedAttribute): TypedAttribute {
  return typeof attribute === 'string' ? { dataType: 'String', stringValue: attribute } : attribute;
}

/** SQS's limit per message (developer guide, "Message metadata"). */
export const maxAttributes = 10;

/**
 * A message is `sent` only if its queue or topic confirmed it. A retry may help after `outage`, but not after
 * `refused`.
 */
export type SendResult =
  { readonly kind: 'sent' } | { readonly kind: 'outage' | 'refused'; readonly reason: string };

/**
 * Checks the arguments of {@link Sender.send}.
 *
 * SQS and SNS keep the order within a request, but can fail one entry and accept the next (API references of
 * SendMessageBatch and PublishBatch). A later message could then overtake a failed one, so a request may contain only
 * one message of each group.
 *
 * @throws Failure `request-invalid`
 */
export function checkSendRequest(messages: readonly OutgoingMessage[]): void {
  const groups = new Set(messages.map((message) => message.groupId));
  if (messages.length >= 1 && messages.length <= 10 && groups.size === messages.length) return;
  throw fatal(
    'request-invalid',
    `lanekeeper tried to send ${messages.length} messages from ${groups.size} groups in one batch, but a batch must have 1 to 10 messages, each from a different group. This is a bug in lanekeeper, so please report it`,
  );
}

/**
 * Returns a message's size as SQS and SNS count it: the body, and the name, type and value of each attribute (API
 * references, SendMessage and MessageAttributeValue).
 */
export function countMessageBytes(message: Pick<OutgoingMessage, 'body' | 'attributes'>): number {
  let size = countBytes(message.body);
  for (const [name, attribute] of Object.entries(message.attributes ?? {})) {
    const { dataType, stringValue = '', binaryValue = '' } = toTypedAttribute(attribute);
    size += countBytes(name + dataType + stringValue) + Buffer.byteLength(binaryValue, 'base64');
  }
  return size;
}

/** Returns the result `outage` for each of the messages. */
export function failAll(messages: readonly OutgoingMessage[], reason: string): SendResult[] {
  return messages.map(() => ({ kind: 'outage', reason }));
}
