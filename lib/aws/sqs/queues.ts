import {
  GetQueueAttributesCommand,
  type QueueAttributeName,
  type SQSClient,
} from '@aws-sdk/client-sqs';
import type { QueueShape } from '../../core/resources/queue-rules.ts';
import { resolveQueueUrl } from './sqs-client.ts';

export interface QueueAddress {
  readonly url: string;
  readonly arn: string;
  /** The URL or ARN of its dead-letter queue, if it has one. */
  readonly deadLetters?: string;
}

export type QueueAttributes = Partial<Record<QueueAttributeName, string>>;

export async function describeQueue(sqs: SQSClient, url: string): Promise<QueueAddress> {
  const attributes = await readQueueAttributes(sqs, url);
  const deadLetters = findDeadLetterArn(attributes);
  return { url, arn: attributes.QueueArn ?? '', ...(deadLetters ? { deadLetters } : {}) };
}

/** Requests all attributes, because SQS rejects a request that names `FifoQueue` for a standard queue. */
export async function readQueueAttributes(
  sqs: SQSClient,
  urlOrArn: string,
): Promise<QueueAttributes> {
  const QueueUrl = await resolveQueueUrl(sqs, urlOrArn);
  const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] });
  return (await sqs.send(command)).Attributes ?? {};
}

export function findDeadLetterArn({ RedrivePolicy }: QueueAttributes): string | undefined {
  return JSON.parse(RedrivePolicy || '{}').deadLetterTargetArn;
}

/** SQS's default is 10 (API reference, CreateQueue). The limit applies only if the queue has a dead-letter queue. */
export function readMaxReceiveCount({ RedrivePolicy }: QueueAttributes): number {
  return Number(JSON.parse(RedrivePolicy || '{}').maxReceiveCount ?? 10);
}

export function toQueueShape(attributes: QueueAttributes): QueueShape {
  const read = (name: QueueAttributeName) =>
    attributes[name] === undefined ? undefined : Number(attributes[name]);
  return {
    visibilitySeconds: read('VisibilityTimeout'),
    retentionSeconds: read('MessageRetentionPeriod'),
    delaySeconds: read('DelaySeconds'),
    maxMessageBytes: read('MaximumMessageSize'),
    maxReceiveCount: findDeadLetterArn(attributes) ? readMaxReceiveCount(attributes) : undefined,
  };
}
