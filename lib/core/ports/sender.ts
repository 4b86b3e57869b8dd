import { fatal } from '../failures/failure.ts';
import type { GroupId } from '../ids.ts';
import { type Duration, minutes } from '../time.ts';
import { countBytes } from '../values/json.ts';
import type { InvocationScope } from './invocation-scope.ts';

/** Sends messages to SQS, SNS or EventBridge. A `target` is a logical name such as `events`, or a queue's ARN. */
export interface Sender {
  /** Whether a queue or topic of this name is configured. Handlers check this at start. */
  knows(target: string): boolean;
  /**
   * Sends 1 to 10 messages, and returns their results in the same order. No two may share a group.
   *
   * Once the scope has closed, nothing is sent, not even a retry, and the result is `outage`.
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
  /** X-Ray's header, for the copy of a message. Only SQS takes it. @default that of the running invocation */
  readonly traceHeader?: string;
  /** The `MessageGroupId` for a standard queue, where it names a tenant (SQS fair queues). @default none */
  readonly tenantId?: string;
  /**
   * Set for a job's message or event that is sent ahead of the relay. To have the same effect as the relay's copy, it
   * goes only to a FIFO queue or topic, which drops one of the two, and doesn't count towards Lambda's recursive loop
   * detection.
   */
  readonly isEarly?: true;
  /**
   * How long a standard queue hides the message: whole seconds, up to 15 minutes. Such a message doesn't count towards
   * the recursive loop detection either.
   */
  readonly delay?: Duration;
}

/** Whether a message goes without X-Ray's header, in which Lambda counts the invocations of a recursive loop. */
export function isUntraced({ isEarly, delay }: OutgoingMessage): boolean {
  return isEarly === true || delay !== undefined;
}

/** `fifo` is a FIFO queue or topic. */
export type TargetType = 'fifo' | 'standard-queue' | 'other';

/** SQS's limit for `DelaySeconds`, which a FIFO queue doesn't take per message (API reference, SendMessage). */
const maxDelay = minutes(15);

/** Returns why a message can't be sent early or with its delay to a target of this type, if that is so. */
export function findTimingProblem(
  { isEarly, delay }: OutgoingMessage,
  target: string,
  type: TargetType,
): string | undefined {
  if (isEarly && type !== 'fifo')
    return `an early send needs a FIFO queue or topic, but "${target}" is neither`;
  if (delay === undefined) return undefined;
  if (type !== 'standard-queue') return `a delay needs a standard queue, but "${target}" is none`;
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
  | { readonly kind: 'sent' }
  | { readonly kind: 'outage' | 'refused'; readonly reason: string };

/**
 * Checks the arguments of {@link Sender.send}.
 *
 * SQS and SNS keep the order within a request, but can fail one entry and accept the next (API references of
 * SendMessageBatch and PublishBatch). So a message never shares a request with another of its group.
 *
 * @throws Failure `request-invalid`
 */
export function checkSendRequest(messages: readonly OutgoingMessage[]): void {
  const groups = new Set(messages.map((message) => message.groupId));
  if (messages.length >= 1 && messages.length <= 10 && groups.size === messages.length) return;
  throw fatal(
    'request-invalid',
    `a request must have 1 to 10 messages, each of another group, got ${messages.length} messages of ${groups.size} groups`,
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

export function failAll(messages: readonly OutgoingMessage[], reason: string): SendResult[] {
  return messages.map(() => ({ kind: 'outage', reason }));
}
