import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SendMessageCommand, SetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { expect, it, onTestFinished } from 'vitest';
import { SqsQueueAdmin } from '../../../lib/tools/operations/aws/queue-admin.ts';
import { queueAdminContract } from '../../support/contract/queue-admin.contract.ts';
import { createMapping } from '../support/mappings.ts';
import { createFifoQueue, readQueueArn } from '../support/queues.ts';

queueAdminContract('SQS', async (bodies) => {
  const sqs = new SQSClient({});
  const QueueUrl = await createFifoQueue();
  const deadLetterTargetArn = await readQueueArn(await createFifoQueue());
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1_000 });
  await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: { RedrivePolicy } }));
  for (const body of bodies) {
    const ids = { MessageGroupId: body.charAt(0), MessageDeduplicationId: body };
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: body, ...ids }));
  }
  return {
    admin: new SqsQueueAdmin(),
    name: QueueUrl.split('/').at(-1) ?? '',
    addMapping: async () => createMapping(await readQueueArn(QueueUrl)),
  };
});

async function connectToStub(respond: RequestListener): Promise<SqsQueueAdmin> {
  const server = createServer(respond);
  onTestFinished(() => server[Symbol.asyncDispose]());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return new SqsQueueAdmin({ endpoint: `http://127.0.0.1:${port}` });
}

it('lists the event source mappings of a queue from all pages', async () => {
  const admin = await connectToStub((request, response) => {
    const page = request.url?.includes('Marker=next')
      ? { EventSourceMappings: [{ UUID: 'second' }] }
      : { EventSourceMappings: [{ UUID: 'first' }], NextMarker: 'next' };
    response.end(JSON.stringify(page));
  });

  expect((await admin.listMappings('arn')).map(({ id }) => id)).toEqual(['first', 'second']);
});

it('names the permission that is missing', async () => {
  const admin = await connectToStub((_, response) =>
    response.writeHead(403).end('{"__type":"AccessDeniedException"}'),
  );

  await expect(admin.describe('https://sqs.example/1/mails-dead')).rejects.toMatchObject({
    code: 'access-denied',
    message: expect.stringContaining('sqs:GetQueueAttributes on https://sqs.example/1/mails-dead'),
  });
});
