import { countMessageBytes, isUntraced } from '../../core/ports/sender.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';
import { bindToInvocation, type ClientConfig, withPool } from '../clients.ts';
import { importSnsSdk } from './optional-sdks.ts';
import {
  findEntryResult,
  removeTraceHeader,
  type Transport,
  toMessageAttributes,
} from './transport.ts';

/** Loads the transport to SNS FIFO topics, which keep each group in order and drop duplicates for five minutes. */
export async function loadSnsTransport(config: ClientConfig): Promise<Transport> {
  const { PublishBatchCommand, SNSClient } = await importSnsSdk();
  const client = withPool(new SNSClient(config), config);
  return {
    maxBytes: sizeLimits.snsMessage,
    countBytes: countMessageBytes,
    async send(TopicArn, messages, scope) {
      const entries = messages.map(({ id, groupId, body, attributes }, index) => ({
        Id: String(index),
        Message: body,
        MessageAttributes: toMessageAttributes(attributes),
        MessageGroupId: groupId,
        MessageDeduplicationId: id,
      }));
      const command = new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries: entries });
      if (messages.some(isUntraced)) removeTraceHeader(command);
      const response = await client.send(bindToInvocation(command, scope));
      return entries.map(({ Id }) => findEntryResult(response, Id));
    },
  };
}
