import { type MessageAttributeValue, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { parseGroupId } from '../../../lib/core/ids.ts';
import { startStubEndpoint } from '../../aws/support/stub-endpoint.ts';
import { createOrdersQueue } from './orders-queue.ts';

const trace = 'Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1';

const typed: Record<string, MessageAttributeValue> = {
  ExtendedPayloadSize: { DataType: 'Number', StringValue: '12345678901234567890' },
  photo: { DataType: 'Binary.png', BinaryValue: new Uint8Array([0, 255, 128]) },
  filter: { DataType: 'String.json', StringValue: '{"a":1}' },
  tenant: { DataType: 'String', StringValue: 't7' },
};
const ten = Object.fromEntries(
  Array.from({ length: 10 }, (_, i) => [`n${i}`, { DataType: 'Number', StringValue: `${i}` }]),
);

const send = (QueueUrl: string, MessageAttributes: typeof typed, StringValue = trace) =>
  new SQSClient({}).send(
    new SendMessageCommand({
      QueueUrl,
      MessageBody: 'A1',
      MessageGroupId: 'A',
      MessageDeduplicationId: 'A1',
      MessageAttributes,
      MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue } },
    }),
  );

/** Sends a message that fails, and returns the queue once the message is a dead letter. */
async function failMessage(attributes: typeof typed) {
  const queue = await createOrdersQueue();
  queue.poisonBodies.add('A1');
  await send(queue.url, attributes);
  await queue.drain();
  queue.poisonBodies.clear();
  return queue;
}

describe.each([
  ['attributes of every type', typed],
  ['ten attributes', ten],
])('a message with %s', (_, attributes) => {
  it('keeps them through the dead-letter queue and back', async () => {
    const queue = await failMessage(attributes);

    await queue.lanekeeper('dead-letters', 'redrive', 'orders', '--yes');
    await queue.drain();

    const [first, second] = queue.records;
    const { lanekeeper: _mark, ...ownAttributes } = second?.messageAttributes ?? {};
    expect(Object.keys(ownAttributes).sort()).toEqual(Object.keys(attributes).sort());
    expect(ownAttributes).toEqual(first?.messageAttributes);
  });
});

describe('the trace header', () => {
  // MiniStack drops the system attributes of a batch, so this test looks at the request.
  it('is sent to SQS with a copy, and so is the tenant for a standard queue', async () => {
    await using endpoint = await startStubEndpoint(() => ({ body: '{}' }));
    const { sender } = onAws({
      endpoint: endpoint.url,
      targets: { dead: `${endpoint.url}/1/dead` },
    });
    const groupId = parseGroupId('a');

    await sender.send('dead', [
      { id: 'a', groupId, body: 'a', traceHeader: trace, tenantId: 't7' },
    ]);

    expect(JSON.parse(endpoint.requests[0] ?? '').Entries).toMatchObject([
      { MessageGroupId: 't7', MessageSystemAttributes: { AWSTraceHeader: { StringValue: trace } } },
    ]);
  });
});

it('does not blame SQS for a dead letter whose ten attributes left the reason did not fit into the dead letter', async () => {
  const queue = await failMessage(ten);

  const { stdout } = await queue.lanekeeper('dead-letters', 'list', 'orders', '--json');

  expect(JSON.parse(stdout)).toMatchObject({
    error: 'unknown',
    message: expect.stringContaining('the reason did not fit into the dead letter'),
  });
});
