import {
  CreateQueueCommand,
  DeleteMessageCommand,
  GetQueueAttributesCommand,
  type Message,
  ReceiveMessageCommand,
  SetQueueAttributesCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import { seconds } from '../../../lib/index.ts';
import { pauseOnAws, shortestPollSeconds } from './real-aws.ts';

const sqs = new SQSClient({});

/** A new queue can't be used before this (API reference, CreateQueue). */
const readyAfter = seconds(1);

/** `npm run test:aws` sets the prefix, and later deletes all that has it. No other test may create anything on AWS. */
export function uniqueName(): string {
  const { TEST_RESOURCE_PREFIX: prefix, AWS_ENDPOINT_URL } = process.env;
  if (!prefix && !AWS_ENDPOINT_URL)
    throw new Error(
      'AWS_ENDPOINT_URL is not set, so this test would leave resources in your AWS account. Set it to an emulator, or run: npm run test:aws',
    );
  return `${prefix || 'lanekeeper'}-${process.pid}-${performance.now().toFixed(3).replace('.', '-')}`;
}

/** Returns the URL of the new queue. */
export async function createFifoQueue(attributes: Record<string, string> = {}): Promise<string> {
  const { QueueUrl = '' } = await sqs.send(
    new CreateQueueCommand({
      QueueName: `${uniqueName()}.fifo`,
      Attributes: {
        FifoQueue: 'true',
        DeduplicationScope: 'messageGroup',
        FifoThroughputLimit: 'perMessageGroupId',
        VisibilityTimeout: '360',
        MessageRetentionPeriod: '1209600',
        ...attributes,
      },
    }),
  );
  await pauseOnAws(readyAfter);
  return QueueUrl;
}

/** Returns the URL of the new queue. */
export async function createStandardQueue(): Promise<string> {
  const { QueueUrl = '' } = await sqs.send(new CreateQueueCommand({ QueueName: uniqueName() }));
  await pauseOnAws(readyAfter);
  return QueueUrl;
}

export async function readQueueArn(QueueUrl: string): Promise<string> {
  const { Attributes } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['QueueArn'] }),
  );
  return Attributes?.QueueArn ?? '';
}

/** Counts the messages in a queue, including those in flight. */
export async function countMessages(QueueUrl: string): Promise<number> {
  const visible = 'ApproximateNumberOfMessages';
  const hidden = 'ApproximateNumberOfMessagesNotVisible';
  const { Attributes } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: [visible, hidden] }),
  );
  return Number(Attributes?.[visible]) + Number(Attributes?.[hidden]);
}

/** Lets a topic or a rule send to a queue. Without the condition, those of every other account could too. */
export async function allowService(
  Service: string,
  sourceArn: string,
  QueueUrl: string,
): Promise<void> {
  const Policy = JSON.stringify({
    Version: '2012-10-17',
    Statement: [
      {
        Effect: 'Allow',
        Principal: { Service },
        Action: 'sqs:SendMessage',
        Resource: await readQueueArn(QueueUrl),
        Condition: { ArnEquals: { 'aws:SourceArn': sourceArn } },
      },
    ],
  });
  await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: { Policy } }));
}

export async function receiveMessages(
  QueueUrl: string,
  waitSeconds = 0,
): Promise<readonly Message[]> {
  const { Messages = [] } = await sqs.send(
    new ReceiveMessageCommand({
      QueueUrl,
      MaxNumberOfMessages: 10,
      WaitTimeSeconds: Math.max(waitSeconds, shortestPollSeconds),
      AttributeNames: ['All'],
      MessageAttributeNames: ['All'],
    }),
  );
  return Messages;
}

export const deleteMessage = (QueueUrl: string, ReceiptHandle: string | undefined) =>
  sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }));

/** Receives and deletes all visible messages. */
export async function drainQueue(url: string): Promise<readonly Message[]> {
  const all: Message[] = [];
  for (;;) {
    const messages = await receiveAndDelete(url, 0);
    if (messages.length === 0) return all;
    all.push(...messages);
  }
}

/** Drains a queue after another service has delivered `count` messages. For a count of 0, it waits one second. */
export async function waitForMessages(url: string, count: number): Promise<readonly Message[]> {
  const all: Message[] = count === 0 ? [...(await receiveAndDelete(url, 1))] : [];
  const deadline = performance.now() + 45_000;
  while (all.length < count && performance.now() < deadline)
    all.push(...(await receiveAndDelete(url, 1)));
  return [...all, ...(await drainQueue(url))];
}

async function receiveAndDelete(url: string, waitSeconds: number): Promise<readonly Message[]> {
  const messages = await receiveMessages(url, waitSeconds);
  for (const { ReceiptHandle } of messages) await deleteMessage(url, ReceiptHandle);
  return messages;
}

/** Converts a message to the form that the sender contract compares. */
export const toReceivedMessage = ({ Body = '', Attributes, MessageAttributes = {} }: Message) => ({
  body: Body,
  group: Attributes?.MessageGroupId ?? '',
  attributes: Object.fromEntries(
    Object.entries(MessageAttributes).map(([name, { StringValue = '' }]) => [name, StringValue]),
  ),
});
