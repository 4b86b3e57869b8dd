import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { describe } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { seconds } from '../../../lib/index.ts';
import { senderContract } from '../../support/contract/sender.contract.ts';
import {
  allowService,
  createFifoQueue,
  readQueueArn,
  toReceivedMessage,
  uniqueName,
  waitForMessages,
} from '../support/queues.ts';
import { pauseOnAws } from '../support/real-aws.ts';

const sns = new SNSClient({});

/** Creates a FIFO topic, and subscribes a queue with raw message delivery. */
async function createTopicWithQueue() {
  const { TopicArn = '' } = await sns.send(
    new CreateTopicCommand({
      Name: `${uniqueName()}.fifo`,
      Attributes: {
        FifoTopic: 'true',
        ContentBasedDeduplication: 'false',
        FifoThroughputScope: 'MessageGroup',
      },
    }),
  );
  const url = await createFifoQueue();
  await allowService('sns.amazonaws.com', TopicArn, url);
  await sns.send(
    new SubscribeCommand({
      TopicArn,
      Protocol: 'sqs',
      Endpoint: await readQueueArn(url),
      Attributes: { RawMessageDelivery: 'true' },
    }),
  );
  // The queue's policy and the subscription take effect a little later.
  await pauseOnAws(seconds(10));
  return { topic: TopicArn, url };
}

describe('the adapters of lanekeeper/aws', () => {
  senderContract('SNS', async () => {
    const { topic, url } = await createTopicWithQueue();
    return {
      sender: onAws({ targets: { events: topic } }).sender,
      target: 'events',
      maxBytes: sizeLimits.snsMessage,
      arrived: async (count) => (await waitForMessages(url, count)).map(toReceivedMessage),
    };
  });
});
