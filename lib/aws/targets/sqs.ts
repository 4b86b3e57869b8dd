import { countMessageBytes, isUntraced } from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';
import { bindToInvocation } from '../clients.ts';
import type { Sqs } from '../sqs/sqs-client.ts';
import {
  findEntryResult,
  removeTraceHeader,
  type Transport,
  toMessageAttributes,
  toSystemAttributes,
} from './transport.ts';

/** Creates the transport for SQS, which sends a batch of messages to a FIFO or standard queue in one request. */
export function createSqsTransport({ sdk, client, resolveUrl }: Sqs): Transport {
  return {
    maxBytes: sizeLimits.sqsMessage,
    countBytes: countMessageBytes,
    async send(urlOrArn, messages, scope) {
      const QueueUrl = await resolveUrl(urlOrArn);
      const isFifo = QueueUrl.endsWith('.fifo');
      const Entries = messages.map(
        ({ id, groupId, body, attributes, traceHeader, tenantId, delay }, index) => ({
          Id: String(index),
          MessageBody: body,
          MessageAttributes: toMessageAttributes(attributes),
          ...toSystemAttributes(traceHeader),
          // A standard queue has no order or deduplication. There, `MessageGroupId` names a tenant instead, so that one
          // tenant's backlog doesn't delay the others (SQS fair queues).
          ...(isFifo
            ? { MessageGroupId: groupId, MessageDeduplicationId: id }
            : { MessageGroupId: tenantId, DelaySeconds: delay && delay / 1_000 }),
        }),
      );
      const command = new sdk.SendMessageBatchCommand({ QueueUrl, Entries });
      // Some messages must be sent without X-Ray's HTTP header, or Lambda could mistake them for a recursive loop. The
      // header belongs to the whole request, so we can only remove it for all messages together.
      if (messages.some(isUntraced)) removeTraceHeader(command);
      const response = await client.send(bindToInvocation(command, scope));
      return Entries.map(({ Id }) => findEntryResult(response, Id));
    },
  };
}

/** Returns the approximate number of visible messages in a queue. It throws if the request fails. */
export async function countVisibleMessages(
  { sdk, client, resolveUrl }: Sqs,
  urlOrArn: string,
): Promise<number | undefined> {
  const QueueUrl = await resolveUrl(urlOrArn);
  const name = 'ApproximateNumberOfMessages';
  const command = new sdk.GetQueueAttributesCommand({ QueueUrl, AttributeNames: [name] });
  const count = (await client.send(command)).Attributes?.[name];
  return count === undefined ? undefined : Number(count);
}
