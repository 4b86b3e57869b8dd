import type { ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import { describe, it } from 'vitest';
import { createClientConfig } from '../../lib/aws/clients.ts';
import { HttpHandler } from '../../lib/aws/http-handler.ts';
import { onAws } from '../../lib/aws/index.ts';
import { S3Bucket } from '../../lib/aws/s3/s3-bucket.ts';
import { createReceiverClient } from '../../lib/aws/sqs/receiver.ts';
import { seconds } from '../../lib/index.ts';
import { useFakeCredentials } from './support/credentials.ts';
import { mebibyte, mebibytes } from './support/fixtures.ts';
import { startServer } from './support/stub-endpoint.ts';

useFakeCredentials();

const sendHalf = (response: ServerResponse) =>
  response.writeHead(200, { 'content-length': '2' }).write('{');

describe.concurrent('the connections of a process without a timeout', () => {
  it('give up on a receive whose response stops halfway', async ({ expect }) => {
    await using server = await startServer((_, response) => sendHalf(response));
    const sqs = createReceiverClient({ endpoint: server.url });

    await expect(
      sqs.send(new ReceiveMessageCommand({ QueueUrl: server.url })),
    ).rejects.toMatchObject({ name: 'TimeoutError' });
  });

  it('repeat a request to DynamoDB whose response stops halfway', async ({ expect }) => {
    let requests = 0;
    await using server = await startServer((_, response) =>
      ++requests === 1 ? sendHalf(response) : response.end('{}'),
    );
    const { store } = onAws({ endpoint: server.url, tables: { jobs: 'jobs' } });
    await store.read('jobs', { pk: 'a' });

    expect(requests).toBe(2);
  });

  it('poll 60 queues at once', async ({ expect }) => {
    const open: ServerResponse[] = [];
    await using server = await startServer((_, response) => {
      if (open.push(response) === 60) for (const each of open) each.end('{}');
    });
    const sqs = createReceiverClient({ endpoint: server.url });
    const receive = () => sqs.send(new ReceiveMessageCommand({ QueueUrl: server.url }));

    await expect(Promise.all(Array.from({ length: 60 }, receive))).resolves.toHaveLength(60);
  });
});

describe.concurrent('a transfer with S3', () => {
  const openBucket = (endpoint: string) =>
    new S3Bucket(
      'bucket',
      createClientConfig({ endpoint }, new HttpHandler({ response: seconds(2) })),
    );

  it('is sent again, whole, if an upload gets no response', async ({ expect }) => {
    const sizes: number[] = [];
    await using server = await startServer(async (request, response) => {
      if (sizes.push((await buffer(request)).length) > 1) response.setHeader('etag', '"a"').end();
    });

    const result = await openBucket(server.url).create('a', mebibytes(1, 0), {
      contentType: 'text/plain',
      uploadId: 'a',
    });

    expect(result.kind).toBe('created');
    expect(sizes).toEqual([mebibyte, mebibyte]);
  });

  it('fails if a download stops halfway', async ({ expect }) => {
    await using server = await startServer((_, response) => sendHalf(response));

    await expect(buffer(openBucket(server.url).open('a'))).rejects.toMatchObject({
      name: 'TimeoutError',
      message: expect.stringContaining('a request to 127.0.0.1 made no progress'),
    });
  });

  it('waits for a reader that is busy for longer than the timeout', async ({ expect }) => {
    await using server = await startServer((_, response) => response.end(Buffer.alloc(mebibyte)));
    let size = 0;

    for await (const chunk of openBucket(server.url).open('a')) {
      if (size === 0) await sleep(4_000);
      size += chunk.length;
    }

    expect(size).toBe(mebibyte);
  });
});
