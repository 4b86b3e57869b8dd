import { setTimeout as sleep } from 'node:timers/promises';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { days } from '../../../lib/index.ts';
import { senderContract } from '../../support/contract/sender.contract.ts';
import { standardQueueContract } from '../../support/contract/standard-queue.contract.ts';
import { visibilityContract } from '../../support/contract/visibility.contract.ts';
import {
  createFifoQueue,
  createStandardQueue,
  deleteMessage,
  drainQueue,
  readQueueArn,
  receiveMessages,
  toReceivedMessage,
  waitForMessages,
} from '../support/queues.ts';

const sqs = new SQSClient({});

/** The cases that each emulator is known to fail. They are expected to fail, so that a fixed emulator is noticed. */
const deviations: Readonly<Record<string, readonly string[]>> = {
  // 1.6.4 keeps a group locked when its first message becomes visible again, and has no limit of 12 hours.
  ministack: [
    'redelivers the first message of a group without the hidden ones behind it',
    'refuses a timeout above 12 hours, and keeps the old one',
  ],
  // 2026.3.0 delivers messages that are behind a hidden one, reports an invalid receipt handle as its own fault,
  // accepts a handle that a later receive has replaced, and has no limit of 12 hours.
  localstack: [
    'delivers nothing of a group while its first message is hidden',
    'reports invalid and valid receipt handles in the order of the request',
    'accepts only the receipt handle of the last receive',
    'refuses a timeout above 12 hours, and keeps the old one',
  ],
};

describe('the adapters of lanekeeper/aws', () => {
  describe.each(['URL', 'ARN'] as const)('with a queue by its %s', (addressKind) => {
    senderContract(`SQS by ${addressKind}`, async () => {
      const url = await createFifoQueue();
      const queue = addressKind === 'URL' ? url : await readQueueArn(url);
      return {
        sender: onAws({ targets: { queue } }).sender,
        target: 'queue',
        maxBytes: sizeLimits.sqsMessage,
        arrived: async () => (await drainQueue(url)).map(toReceivedMessage),
      };
    });
  });

  standardQueueContract('SQS', async () => {
    const url = await createStandardQueue();
    return {
      sender: onAws({ targets: { queue: await readQueueArn(url) } }).sender,
      target: 'queue',
      arrived: async (count) => (await waitForMessages(url, count)).map(({ Body = '' }) => Body),
    };
  });

  it.each([
    ['a deleted queue', 'arn:aws:sqs:us-east-1:000000000000:no-such-queue'],
    ['a topic', 'arn:aws:sns:us-east-1:000000000000:events.fifo'],
  ])('have no count of messages for %s', async (_, target) => {
    expect(await onAws({ targets: { target } }).sender.countMessages('target')).toBeUndefined();
  });

  it('read how long a queue keeps its messages', async () => {
    const url = await createFifoQueue({ MessageRetentionPeriod: '172800' });

    expect(await onAws({}).readRetention?.(await readQueueArn(url))).toBe(days(2));
  });

  visibilityContract(
    'SQS',
    async () => {
      const url = await createFifoQueue();
      return {
        visibility: onAws({}).visibility,
        queue: await readQueueArn(url),
        async send(names) {
          for (const name of names)
            await sqs.send(
              new SendMessageCommand({
                QueueUrl: url,
                MessageBody: name,
                MessageGroupId: name.slice(0, 1),
                MessageDeduplicationId: name,
              }),
            );
        },
        async receive() {
          const first = await receiveMessages(url);
          // On AWS, one receive may bring only one of two groups.
          const messages = first.length === 0 ? [] : [...first, ...(await receiveMessages(url))];
          return messages.map(({ Body = '', ReceiptHandle = '' }) => ({
            body: Body,
            handle: ReceiptHandle,
          }));
        },
        delete: async (handle) => void (await deleteMessage(url, handle)),
        wait: sleep,
      };
    },
    deviations[process.env['TEST_EMULATOR'] ?? ''],
  );
});
