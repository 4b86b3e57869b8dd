/*
 * The ids of events and messages, and their FIFO message groups and deduplication ids. They must never change (see
 * names.ts), because messages wait in queues during a deployment, and consumers remember the ids that they have seen.
 */

import { type GroupId, sha256 } from '../ids.ts';
import { encodeKey } from './hashes.ts';
import type { Incarnation } from './job-keys.ts';

/**
 * Returns the `MessageGroupId` for a group key. The key is encoded unless it has 1 to 128 ASCII letters, digits or
 * punctuation marks, which is what SQS accepts. With another formula, the old and the new messages of one group would
 * get different ids, and could overtake each other.
 */
export const toMessageGroupId = (group: string): GroupId =>
  (/^[!-~]{1,128}$/.test(group) ? group : encodeKey(group)) as GroupId;

/** Returns the id of a job's event. With another id, a consumer would not skip an event that it has processed. */
export function createEventId({ id, incarnation }: Incarnation, sequence: number): string {
  return `${id}:${incarnation}:${sequence}`;
}

/** Returns the `type` of a job's event, such as `invoice.succeeded`. Consumers select their events by this type. */
export const formatEventType = (jobName: string, eventName: string): string =>
  `${jobName}.${eventName}`;

/** The `source` of an event is this prefix, followed by the job's name. Users may filter events by their source. */
export const eventSourcePrefix = '/lanekeeper/';

/**
 * Returns the id of a *job message*, which tells a worker to run a job. `version` is the job's version when it was
 * queued. With another id, SQS would not recognize a second copy of the message.
 */
export const createJobMessageId = ({ id, incarnation }: Incarnation, version: number): string =>
  `${id}:${incarnation}:run-${version}`;

/** Returns the `type` of a job message. A worker would not accept the queued messages if it expected another type. */
export const formatJobMessageType = (jobName: string): string => `${jobName}.run`;

/**
 * Returns the deduplication id of an event or a job message. With another id, SQS and SNS would deliver both copies.
 */
export const toDeduplicationId = (id: string): string => sha256(id);

/**
 * The deduplication id of a dead letter that we send is this prefix, followed by the original message's id. With
 * another prefix, we would lose that id for the dead letters that had no room for a reason.
 */
export const deadLetterIdPrefix = 'dead:';

/**
 * Returns the deduplication id with which a dead letter is sent back to its queue. With another id, a redrive that is
 * repeated after a crash could deliver the message twice.
 *
 * The hash also covers the group and the body. The original message's id isn't enough, because we read it from an
 * attribute, and a handler may copy a message's attributes to other messages that it sends.
 */
export function createRedriveId(
  originalId: unknown,
  groupId: string | undefined,
  body: string,
): string {
  return `redriven:${sha256(JSON.stringify([originalId, groupId, body]))}`;
}

/**
 * Returns the group of a row in the PostgreSQL outbox that submits a job with a group. With another formula, new jobs
 * could be submitted before the jobs of their group that are still in the outbox.
 */
export const formatOutboxGroup = (groupName: string, groupKey: string): string =>
  `${groupName}/${groupKey}`;

/**
 * The message group of all messages that wake the relay of the PostgreSQL outbox. Because they share it, only one relay
 * runs at a time, and it needs one database connection.
 */
export const wakeUpGroup = 'relay' as GroupId;

/**
 * Returns the id of a stream's record from its Kafka partition and offset, or from the aggregated Kinesis record that
 * contains it and its index there. Users pass this id to other services as an idempotency key.
 */
export const formatStreamRecordId = (container: string, position: number): string =>
  `${container}:${position}`;
