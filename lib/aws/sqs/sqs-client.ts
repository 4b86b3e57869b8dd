// A function uses SQS only to send a message or when one fails, so this file must import nothing but types from the
// SDK. queues.ts has the requests of the command line and the doctor.

import type * as SqsSdk from '@aws-sdk/client-sqs';
import type { EntryResult } from '../../core/ports/receiver.ts';
import type { Visibility, VisibilityChange } from '../../core/ports/visibility.ts';
import { emulatorAccount } from '../../core/resources/resources.ts';
import { type Duration, seconds, toSeconds } from '../../core/time.ts';

export interface Sqs {
  readonly sdk: typeof SqsSdk;
  readonly client: SqsSdk.SQSClient;
  /** Calls SQS only once per queue. Failures are not cached. */
  resolveUrl(urlOrArn: string): Promise<string>;
}

export async function loadSqs(
  createClient: (sdk: typeof SqsSdk) => SqsSdk.SQSClient,
): Promise<Sqs> {
  const sdk = await import('@aws-sdk/client-sqs');
  const client = createClient(sdk);
  return { sdk, client, resolveUrl: cacheByQueue((urlOrArn) => resolveQueueUrl(client, urlOrArn)) };
}

/** Makes a function read each queue only once. Failures are not cached. */
function cacheByQueue<T>(read: (queue: string) => Promise<T>): (queue: string) => Promise<T> {
  const results = new Map<string, Promise<T>>();
  return (queue) => {
    const result = results.get(queue) ?? read(queue);
    results.set(queue, result);
    result.catch(() => results.delete(queue));
    return result;
  };
}

export async function resolveQueueUrl(sqs: SqsSdk.SQSClient, urlOrArn: string): Promise<string> {
  if (/^https?:/.test(urlOrArn)) return urlOrArn;
  const [account, name = ''] = urlOrArn.split(':').slice(4);
  return readQueueUrl(sqs, name, account);
}

export async function readQueueUrl(
  sqs: SqsSdk.SQSClient,
  name: string,
  account?: string,
): Promise<string> {
  const { GetQueueUrlCommand } = await import('@aws-sdk/client-sqs');
  const command = new GetQueueUrlCommand({ QueueName: name, QueueOwnerAWSAccountId: account });
  return (await sqs.send(command)).QueueUrl ?? '';
}

/** Every function with an event source mapping has `sqs:GetQueueAttributes`, because Lambda polls with its role. */
export function createRetentionReader(
  getSqs: () => Promise<Sqs>,
): (queueArn: string) => Promise<Duration> {
  return cacheByQueue(async (queueArn) => {
    const { sdk, client, resolveUrl } = await getSqs();
    const command = new sdk.GetQueueAttributesCommand({
      QueueUrl: await resolveUrl(queueArn),
      AttributeNames: ['MessageRetentionPeriod'],
    });
    const { Attributes } = await client.send(command);
    return seconds(Number(Attributes?.MessageRetentionPeriod));
  });
}

/** Creates the {@link Visibility} for SQS. It throws the SDK's error if a whole request fails. */
export function createSqsVisibility(getSqs: () => Promise<Sqs>): Visibility {
  return {
    async changeVisibility(queueArn, changes) {
      const { sdk, client, resolveUrl } = await getSqs();
      const QueueUrl = await resolveUrl(queueArn);
      const Entries = toVisibilityEntries(QueueUrl, changes);
      const command = new sdk.ChangeMessageVisibilityBatchCommand({ QueueUrl, Entries });
      const response = await client.send(command);
      const results = Entries.map(({ Id }) => findResult(response, Id));
      return results.map((result) => (result === 'done' ? 'hidden' : result));
    },
  };
}

export function findResult(response: SqsSdk.DeleteMessageBatchResult, id: string): EntryResult {
  const { Successful = [], Failed = [] } = response;
  if (Successful.some(({ Id }) => Id === id)) return 'done';
  // SQS reports a receipt handle that is no longer valid as the sender's fault.
  return Failed.some(({ Id, SenderFault }) => Id === id && SenderFault) ? 'lost' : 'outage';
}

/**
 * Builds the entries of `ChangeMessageVisibilityBatch`. On an emulator, all messages of a group get the timeout of the
 * first.
 *
 * We delay the messages behind a failed one a little longer, so that they keep their receives. On LocalStack, that
 * breaks the order:
 * 1. The first message returns alone, and is hidden again while it runs.
 * 2. The second becomes visible. SQS holds it back, because its group has a message in flight, but LocalStack delivers
 *    it.
 */
export function toVisibilityEntries(queueUrl: string, changes: readonly VisibilityChange[]) {
  const isEmulator =
    queueUrl.includes(`/${emulatorAccount}/`) || /\/\/[^/]*localstack/.test(queueUrl);
  return changes.map(({ receiptHandle, timeout, groupId }, index) => {
    const first =
      isEmulator && groupId ? changes.find((each) => each.groupId === groupId) : undefined;
    const VisibilityTimeout = toSeconds(first?.timeout ?? timeout);
    return { Id: String(index), ReceiptHandle: receiptHandle, VisibilityTimeout };
  });
}

/**
 * Returns the setting that makes a client obey `AWS_ENDPOINT_URL`. Otherwise the SDK sends to the host in the queue's
 * URL. An emulator often puts `localhost` there, which a function in a container can't reach.
 */
export function chooseSqsHost(): { readonly useQueueUrlAsEndpoint: boolean } {
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_SQS } = process.env;
  return { useQueueUrlAsEndpoint: !AWS_ENDPOINT_URL && !AWS_ENDPOINT_URL_SQS };
}
