import { countMessageBytes, isUntraced } from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/resources.ts';
import { bindToInvocation } from '../clients.ts';
import type { Sqs } from '../sqs/sqs-client.ts';
import {
  findEntryResult,
  removeTraceHeader,
  type Transport,
  toMessageAttributes,
  toSystemAttributes,
} from './transport.ts';

/** Creates the transport to SQS queues. Only FIFO queues get the group and the deduplication id of a message. */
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
          ...(isFifo
            ? { MessageGroupId: groupId, MessageDeduplicationId: id }
            : { MessageGroupId: tenantId, DelaySeconds: delay && delay / 1_000 }),
        }),
      );
      const command = new sdk.SendMessageBatchCommand({ QueueUrl, Entries });
      if (messages.some(isUntraced)) removeTraceHeader(command);
      const response = await client.send(bindToInvocation(command, scope));
      return Entries.map(({ Id }) => findEntryResult(response, Id));
    },
  };
}

/** Returns about how many messages are visible in a queue. Errors of the SDK are thrown. */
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
