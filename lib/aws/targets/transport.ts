/*
 * The code that sending to SQS, SNS and EventBridge has in common. Each service has a *transport*, which makes the
 * actual request. A message ends as `sent`, as `refused` if the service will never accept it, or as an `outage` if
 * sending it again later may work.
 */

import type {
  BatchResultErrorEntry,
  MessageAttributeValue,
  SendMessageRequest,
} from '@aws-sdk/client-sqs';
import { isError } from '../../core/failures/failure-text.ts';
import type { InvocationScope } from '../../core/ports/invocation-scope.ts';
import {
  type MessageAttributes,
  type OutgoingMessage,
  type SendResult,
  toTypedAttribute,
} from '../../core/ports/sender.ts';
import { mapValues } from '../../core/values/json.ts';
import type { HasMiddleware } from '../clients.ts';
import { parseSdkError } from '../errors.ts';

/** The messages of one request. There are at most 10. */
type Batch = readonly OutgoingMessage[];

/** Sends messages to one AWS service. `targets.ts` explains how to add one. */
export interface Transport {
  /** The size limit of a single message, and of all messages in a request together. */
  readonly maxBytes: number;
  countBytes(message: OutgoingMessage): number;
  /** Returns a reason if the service can never accept the message, whatever its size. */
  validate?(message: OutgoingMessage): string | undefined;
  /**
   * Sends one request, and returns a result for each message, in order. It throws if the whole request fails. If the
   * service can order and deduplicate messages, the request must include each message's `groupId` and `id`.
   */
  send(address: string, batch: Batch, scope?: InvocationScope): Promise<readonly SendResult[]>;
}

/** The result for a message that the response doesn't mention. We don't assume that such a message was sent. */
export const missingResult: SendResult = {
  kind: 'outage',
  reason:
    'AWS did not confirm that it received this message, so lanekeeper treats the message as not sent',
};

/** Errors about the content of a request (API references of SendMessageBatch, PublishBatch and PutEvents). */
const contentErrors =
  /^(BatchRequestTooLong|RequestEntityTooLarge|Invalid(Attribute|MessageContents|Parameter)|MissingParameter|ParameterValueInvalid|Validation)/;

/** Errors about throttling, KMS keys and permissions. AWS calls them the sender's fault, but a retry can succeed. */
const temporaryErrors = /thrott|^kms|denied|authorization/i;

/**
 * Sends messages in as many requests as their size requires. Returns a result for each message, in order.
 *
 * If the service rejects a request for its content, the messages are sent again one by one, so that only the invalid
 * message is refused. After any other error, we send nothing more, and the remaining messages get the result `outage`.
 */
export async function sendInBatches(
  transport: Transport,
  address: string,
  messages: readonly OutgoingMessage[],
  scope?: InvocationScope,
): Promise<readonly SendResult[]> {
  const results = refuseInvalidMessages(transport, messages);
  const validMessages = messages.filter((message) => !results.has(message));

  async function sendBatch(batch: Batch): Promise<void> {
    try {
      const response = await transport.send(address, batch, scope);
      for (const [i, message] of batch.entries())
        results.set(message, response[i] ?? missingResult);
    } catch (error) {
      if (!isContentError(error)) throw error;
      await isolateInvalidMessage(batch, error);
    }
  }

  async function isolateInvalidMessage(batch: Batch, error: unknown): Promise<void> {
    for (const message of batch) {
      if (batch.length > 1) await sendBatch([message]);
      else results.set(message, { kind: 'refused', reason: formatSendError(error) });
    }
  }

  let unsentResult = missingResult;
  try {
    for (const batch of splitBySize(transport, validMessages)) await sendBatch(batch);
  } catch (error) {
    unsentResult = { kind: 'outage', reason: formatSendError(error) };
  }
  return messages.map((message) => results.get(message) ?? unsentResult);
}

/** Refuses the messages that the service can never accept, without sending a request. */
function refuseInvalidMessages(transport: Transport, messages: readonly OutgoingMessage[]) {
  const results = new Map<OutgoingMessage, SendResult>();
  for (const message of messages) {
    const reason = transport.validate?.(message) ?? validateSize(transport, message);
    if (reason !== undefined) results.set(message, { kind: 'refused', reason });
  }
  return results;
}

function validateSize({ countBytes, maxBytes }: Transport, message: OutgoingMessage) {
  const size = countBytes(message);
  return size > maxBytes ? `a message can have at most ${maxBytes} bytes, got ${size}` : undefined;
}

function splitBySize(transport: Transport, messages: readonly OutgoingMessage[]): readonly Batch[] {
  const batches: OutgoingMessage[][] = [];
  let freeBytes = 0;
  for (const message of messages) {
    const size = transport.countBytes(message);
    if (batches.length === 0 || size > freeBytes) {
      batches.push([]);
      freeBytes = transport.maxBytes;
    }
    batches.at(-1)?.push(message);
    freeBytes -= size;
  }
  return batches;
}

function isContentError(error: unknown): boolean {
  const { name, status } = parseSdkError(error);
  // 413 means that the request is too large. We remove a prefix that older versions of the SDK add to SQS's errors.
  return status === 413 || contentErrors.test(name.replace('AWS.SimpleQueueService.', ''));
}

function formatSendError(error: unknown): string {
  return isError(error) ? `${error.name}: ${error.message}` : 'no response';
}

/** Converts attributes to the format that SQS and SNS share. */
export function toMessageAttributes(
  attributes: MessageAttributes = {},
): Record<string, MessageAttributeValue> {
  return mapValues(attributes, (attribute) => {
    const { dataType: DataType, stringValue, binaryValue } = toTypedAttribute(attribute);
    return binaryValue === undefined
      ? { DataType, StringValue: stringValue }
      : { DataType, BinaryValue: Buffer.from(binaryValue, 'base64') };
  });
}

/** Puts a message's own X-Ray trace into an SQS system attribute, which doesn't count towards the message's limits. */
export function toSystemAttributes(
  StringValue: string | undefined,
): Pick<SendMessageRequest, 'MessageSystemAttributes'> {
  if (!StringValue) return {};
  return { MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue } } };
}

/**
 * Removes the HTTP header in which the SDK passes on the X-Ray trace of the running invocation. This doesn't affect a
 * trace that `toSystemAttributes` has put on a single message.
 *
 * Lambda uses the header to count how many invocations have triggered each other, and stops such a chain after about 16
 * (developer guide, "Use Lambda recursive loop detection to prevent infinite loops"). That would halt a busy group of
 * jobs, in which each job starts the next. Jobs and events keep their trace, because it is also in the message's body.
 */
export function removeTraceHeader(command: HasMiddleware): void {
  command.middlewareStack.add(
    (next) => (input) => {
      const { headers } = (input as { request: { headers: Record<string, string> } }).request;
      for (const name of Object.keys(headers))
        if (name.toLowerCase() === 'x-amzn-trace-id') delete headers[name];
      return next(input);
    },
    // The SDK adds the header in the step before this one.
    { step: 'finalizeRequest', priority: 'high' },
  );
}

interface BatchResponse {
  readonly Successful?: readonly { readonly Id?: string | undefined }[] | undefined;
  readonly Failed?: readonly BatchResultErrorEntry[] | undefined;
}

/** Finds the result for one entry in the response of SQS or SNS to a batch. */
export function findEntryResult(response: BatchResponse, entryId: string): SendResult {
  if (response.Successful?.some(({ Id }) => Id === entryId)) return { kind: 'sent' };
  const failure = response.Failed?.find(({ Id }) => Id === entryId);
  if (failure === undefined) return missingResult;
  const { Code = 'no code', Message = '', SenderFault } = failure;
  const isPermanent = contentErrors.test(Code) || (SenderFault && !temporaryErrors.test(Code));
  return { kind: isPermanent ? 'refused' : 'outage', reason: `${Code}: ${Message}` };
}
