import { redactMessage } from '../../core/failures/failure-text.ts';
import {
  countMessageBytes,
  failAll,
  type OutgoingMessage,
  type SendResult,
} from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/resources.ts';

/** Sends one message, and never rejects. To keep two messages in order, await the first before you send the second. */
export type Send = (target: string, message: OutgoingMessage) => Promise<SendResult>;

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

/**
 * Lets the messages that are sent at the same moment share requests, because AWS bills by request. None waits for more.
 */
export function batchSends(sendRequest: SendRequest): Send {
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
    return results[index] ?? { kind: 'outage', reason: 'the response had no result for it' };
  };
}

function fitsInto(batch: Batch, message: OutgoingMessage, bytes: number): boolean {
  if (batch.messages.some(({ groupId }) => groupId === message.groupId)) return false;
  return batch.bytes + bytes <= batchLimits.bytes;
}
