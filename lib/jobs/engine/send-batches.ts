/*
 * Combines messages for the same *target* (a queue or topic) into batch requests, because AWS bills by request.
 *
 * The first message opens a batch, which we send in a microtask, right after the current synchronous code has finished.
 * Until then, further messages join the batch if they fit. We never wait any longer to fill a batch.
 */

import { redactMessage } from '../../core/failures/failure-text.ts';
import {
  countMessageBytes,
  failAll,
  type OutgoingMessage,
  type SendResult,
} from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';

/** Sends one message, and never rejects. To keep two messages in order, await the first before you send the second. */
export type Send = (target: string, message: OutgoingMessage) => Promise<SendResult>;

/** Sends several messages in one request, and returns their results in the same order. */
type SendRequest = (
  target: string,
  messages: readonly OutgoingMessage[],
) => Promise<readonly SendResult[]>;

interface Batch {
  readonly target: string;
  readonly messages: OutgoingMessage[];
  readonly results: Promise<readonly SendResult[]>;
  bytes: number;
}

/** The limits of one request to SNS. SQS allows as many messages, and more bytes. */
const batchLimits = { messages: 10, bytes: sizeLimits.snsMessage } as const;

/** Wraps a function that sends a whole request, and returns a function that takes one message at a time. */
export function batchSends(sendRequest: SendRequest): Send {
  // The batches that can still take more messages.
  const openBatches = new Set<Batch>();

  function openBatch(target: string): Batch {
    const messages: OutgoingMessage[] = [];
    const results = Promise.resolve()
      .then(() => {
        openBatches.delete(batch);
        return sendRequest(target, messages);
      })
      .catch((error) => failAll(messages, redactMessage(error)));
    const batch = { target, messages, results, bytes: 0 };
    openBatches.add(batch);
    return batch;
  }

  return async (target, message) => {
    const bytes = countMessageBytes(message);
    const hasRoom = (batch: Batch) => batch.target === target && fitsInto(batch, message, bytes);
    const batch = [...openBatches].find(hasRoom) ?? openBatch(target);
    const index = batch.messages.push(message) - 1;
    batch.bytes += bytes;
    if (batch.messages.length === batchLimits.messages) openBatches.delete(batch);
    const results = await batch.results;
    const reason =
      'SQS or SNS did not confirm this message, so lanekeeper treats it as not sent yet';
    return results[index] ?? { kind: 'outage', reason };
  };
}

function fitsInto(batch: Batch, message: OutgoingMessage, bytes: number): boolean {
  // SQS and SNS can reject one message of a request and accept the next. If both had the same message group, the later
  // message would overtake the rejected one. So a request may have only one message of each group.
  if (batch.messages.some(({ groupId }) => groupId === message.groupId)) return false;
  return batch.bytes + bytes <= batchLimits.bytes;
}
