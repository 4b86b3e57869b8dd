/*
 * Lists the messages of a queue for the web console. This only works when `lanekeeper dev` simulates SQS in memory,
 * because the real SQS can't list its messages.
 */

import { fatal } from '../../../core/failures/failure.ts';
import { toMessageGroupId } from '../../../core/stored/message-ids.ts';
import type { Instant } from '../../../core/time.ts';
import { toFields } from '../../../core/values/fields.ts';
import { parseReceivedJson, tryParseJson } from '../../../core/values/json.ts';
import type { StoredMessage } from '../../../local/sqs/queue-messages.ts';
import { requireMemory } from '../memory.ts';
import type { Page } from '../page.ts';
import type { Source } from '../source.ts';
import { findQueue, getSqsName } from './find-queue.ts';

export interface MessageSummary {
  readonly id: string;
  readonly label: string | undefined;
  /** The message of a standard queue has none. */
  readonly group: string | undefined;
}

/** The first messages of a group, in order. In a standard queue, or in a list of one group, each message has a row. */
export interface MessageRow {
  readonly messages: readonly (MessageSummary & { readonly isInFlight: boolean })[];
  /** How many more messages the group has behind these. */
  readonly more: number;
}

export interface FinishedMessageView extends MessageSummary {
  readonly finishedAt: Instant;
  readonly isDeadLetter: boolean;
}

export interface MessagesPage extends Page<MessageRow> {
  /** The last few messages that have left the queue, with the newest first. */
  readonly finished: readonly FinishedMessageView[];
}

const maxRows = 20;
const maxMessagesPerRow = 6;

/** Lists the messages in the order of their arrival. `after` is the sequence number of a row's first message. */
export async function listWaitingMessages(
  source: Source,
  request: {
    readonly queue: string;
    readonly group?: string | undefined;
    readonly after?: string | undefined;
  },
): Promise<MessagesPage> {
  const { group, after = '' } = request;
  const memory = requireMemory(source);
  const sqsName = getSqsName(await findQueue(source, request.queue));
  const queue = memory.listQueues().find(({ name }) => name === sqsName);
  if (queue === undefined) throw fatal('queue-unknown', `there is no queue "${request.queue}"`);
  const now = source.backend.clock.now();
  const matches = (message: StoredMessage) =>
    group === undefined || message.group === toMessageGroupId(group);
  const summarize = ({ id, body, group }: StoredMessage): MessageSummary => ({
    id,
    label: findLabel(body),
    group: queue.isFifo ? group : undefined,
  });

  const waiting = queue.messages().filter(matches);
  const lanes = [...Map.groupBy(waiting, ({ id, group }) => (queue.isFifo ? group : id)).values()];
  // SQS also hides the messages behind the first one of a batch, but they aren't running.
  const heads = new Set(lanes.map(([head]) => head));
  const isInFlight = (message: StoredMessage) =>
    heads.has(message) && message.receiveCount > 0 && message.visibleAt > now;
  const rows = (group === undefined ? lanes : waiting.map((message) => [message])).filter(
    ([first]) => first !== undefined && first.sequenceNumber > after,
  );
  return {
    items: rows.slice(0, maxRows).map((row) => ({
      messages: row
        .slice(0, maxMessagesPerRow)
        .map((message) => ({ ...summarize(message), isInFlight: isInFlight(message) })),
      more: Math.max(0, row.length - maxMessagesPerRow),
    })),
    next: rows.length > maxRows ? rows[maxRows - 1]?.[0]?.sequenceNumber : undefined,
    incomplete: [],
    finished: queue
      .listFinished()
      .flatMap(({ message, ...end }) =>
        matches(message) ? { ...summarize(message), ...end } : [],
      ),
  };
}

/**
 * Picks a short label for a message from its JSON body. A job's messages and events are CloudEvents, and their label is
 * the job's `key`. For any other message, we use the body's `id`, or else its `key`.
 */
function findLabel(body: string): string | undefined {
  const { key, id, specversion } = toFields(tryParseJson(body, parseReceivedJson));
  const isCloudEvent = specversion !== undefined;
  const label = isCloudEvent ? key : (id ?? key);
  return typeof label === 'string' || typeof label === 'number' ? String(label) : undefined;
}
