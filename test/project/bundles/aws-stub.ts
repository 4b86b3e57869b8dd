import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export type AwsStub = Awaited<ReturnType<typeof startAwsStub>>;

interface Input {
  readonly QueueUrl?: string;
  readonly Entries?: readonly { readonly Id: string }[];
}

export const formatArn = (service: string, name: string) =>
  `arn:aws:${service}:eu-west-1:000000000000:${name}`;

/** Starts as much of AWS as a handler needs to start. Every queue and table exists, is empty, and accepts writes. */
export async function startAwsStub() {
  /** The action and the body of each request. */
  const requests: string[] = [];
  const queuesWithMessage = new Set<string>();

  async function answer(action: string, { QueueUrl = '', Entries }: Input): Promise<object> {
    if (action === 'GetQueueAttributes') return { Attributes: describeQueue(QueueUrl) };
    if (action !== 'ReceiveMessage') return { Successful: Entries, Failed: [] };
    return queuesWithMessage.delete(QueueUrl) ? { Messages: [createMessage()] } : sleep(100, {});
  }

  const server = createServer(async (request, response) => {
    const [, action = ''] = String(request.headers['x-amz-target']).split('.');
    const body = await text(request).catch(() => '');
    requests.push(`${action} ${body}`);
    response.end(JSON.stringify(await answer(action, JSON.parse(body || '{}'))));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    requests,
    environment: {
      AWS_ENDPOINT_URL: endpoint,
      AWS_REGION: 'eu-west-1',
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'test',
    },
    formatQueueUrl: (name: string) => `${endpoint}/000000000000/${name}`,
    sendMessage: (queueUrl: string) => queuesWithMessage.add(queueUrl),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

function describeQueue(url: string) {
  const redrive = { deadLetterTargetArn: formatArn('sqs', 'dead.fifo'), maxReceiveCount: 1_000 };
  return {
    QueueArn: formatArn('sqs', String(url.split('/').at(-1))),
    FifoQueue: String(url.endsWith('.fifo')),
    VisibilityTimeout: '180',
    MessageRetentionPeriod: '1209600',
    RedrivePolicy: JSON.stringify(redrive),
  };
}

function createMessage() {
  return {
    MessageId: 'A1',
    ReceiptHandle: 'A1',
    Body: '1',
    MD5OfBody: createHash('md5').update('1').digest('hex'),
    Attributes: {
      MessageGroupId: 'A',
      SequenceNumber: '1',
      SentTimestamp: String(Date.now()),
      ApproximateReceiveCount: '1',
    },
  };
}
