// The keys of the rows in which queues and consumers record their work. They must never change (see names.ts).

import { sha256 } from '../ids.ts';
import type { RowKey } from './job-keys.ts';
import { toMessageGroupId } from './message-ids.ts';
import { shards } from './names.ts';

/** The two values that identify a row of the *inbox*, which records processed messages. */
export interface InboxLocation {
  /** The name of the queue or the consumer that has processed the message. */
  readonly consumer: string;
  /** The id of the message or event. */
  readonly id: string;
}

/** Returns the key of an inbox row. Under another key, a duplicate of a processed message would be processed again. */
export const inboxKey = ({ consumer, id }: InboxLocation): RowKey => ({
  pk: `inbox#${consumer}#${id}`,
  sk: 'inbox',
});

/**
 * Returns the id under which a consumer records a job's event.
 *
 * When operators replay old events, they can give the replay a name (`replayAs`). We append that name to the id, so
 * that the event is processed again. The result can't collide with another event, because event ids never contain `#`.
 * With another formula, a consumer would not skip an event that it has processed.
 */
export const inboxIdOfEvent = ({
  id,
  replayAs,
}: {
  readonly id: string;
  readonly replayAs?: string | undefined;
}): string => (replayAs === undefined ? id : `${id}#${replayAs}`);

/**
 * Returns the text under which PostgreSQL stores an inbox id or the key of a version. The user's text may be long, or
 * contain characters that PostgreSQL refuses. With another formula, committed SQL could run again.
 */
export const toSqlKey: (text: string) => string = toMessageGroupId;

/**
 * Returns the key of the row that counts a message's failures. Under another key, a failing message would lose its
 * count, and an operator's decision to skip it.
 */
export function failureRowKey(queue: string, messageId: string): RowKey {
  const shard = Number.parseInt(sha256(messageId).slice(0, 4), 16) % shards.length;
  return { pk: failurePartition(queue, shard), sk: messageId };
}

/** Returns a partition key of a queue's failure rows. An IAM policy passes `*` to match all shards. */
export const failurePartition = (queue: string, shard: number | '*'): string =>
  `failures#${queue}#${shard}`;

/** Returns the partition keys over which a queue's failure rows are spread. A row's sort key is its message's id. */
export const listFailurePartitions = (queue: string): readonly string[] =>
  shards.map((shard) => failurePartition(queue, shard));

/**
 * The key of a *cursor*, the row in which a delta projection remembers the last event of a job that it has counted. The
 * partition key is `prefix` and the cursor's id. The sort key is a constant of the type that the user's table needs.
 * Under another key, a projection would count an event twice.
 */
export const cursorKeyParts = {
  prefix: 'cursor#',
  textSortKey: 'cursor',
  numberSortKey: 0,
} as const;

export const formatCursorId = (projection: string, jobId: string, incarnation: string): string =>
  `${projection}#${jobId}#${incarnation}`;
