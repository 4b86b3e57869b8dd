// A function uses SQS only to send a message or to delay one, so this file must import nothing but types from the SDK.
// queues.ts has the requests of the command line and the doctor.

import type * as SqsSdk from '@aws-sdk/client-sqs';
import type { Visibility } from '../../core/ports/visibility.ts';
import { toSeconds } from '../../core/time.ts';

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
  const urls = new Map<string, Promise<string>>();
  return {
    sdk,
    client,
    resolveUrl(urlOrArn) {
      const url = urls.get(urlOrArn) ?? resolveQueueUrl(client, urlOrArn);
      urls.set(urlOrArn, url);
      url.catch(() => urls.delete(urlOrArn));
      return url;
    },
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

/** Creates the {@link Visibility} for SQS. It throws the SDK's error if a whole request fails. */
export function createSqsVisibility(getSqs: () => Promise<Sqs>): Visibility {
  return {
    async changeVisibility(queueArn, changes) {
      const Entries = changes.map(({ receiptHandle, timeout }, index) => ({
        Id: String(index),
        ReceiptHandle: receiptHandle,
        VisibilityTimeout: toSeconds(timeout),
      }));
      const { sdk, client, resolveUrl } = await getSqs();
      const QueueUrl = await resolveUrl(queueArn);
      const command = new sdk.ChangeMessageVisibilityBatchCommand({ QueueUrl, Entries });
      const { Successful = [], Failed = [] } = await client.send(command);
      return Entries.map(({ Id }) => {
        if (Successful.some((entry) => entry.Id === Id)) return 'hidden';
        // SQS reports a receipt handle that is no longer valid as the sender's fault.
        return Failed.some((entry) => entry.Id === Id && entry.SenderFault) ? 'lost' : 'outage';
      });
    },
  };
}

/**
 * Returns the setting that makes a client obey `AWS_ENDPOINT_URL`. Otherwise the SDK sends to the host in the queue's URL.
 * An emulator often puts `localhost` there, which a function in a container can't reach.
 */
export function chooseSqsHost(): { readonly useQueueUrlAsEndpoint: boolean } {
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_SQS } = process.env;
  return { useQueueUrlAsEndpoint: !AWS_ENDPOINT_URL && !AWS_ENDPOINT_URL_SQS };
}
