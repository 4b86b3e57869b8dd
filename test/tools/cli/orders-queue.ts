import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { SQSRecord } from 'aws-lambda';
import { onAws } from '../../../lib/aws/index.ts';
import { parseGroupId } from '../../../lib/core/ids.ts';
import { permanent } from '../../../lib/index.ts';
import { QueueSource } from '../../aws/support/queue-source.ts';
import { readQueueArn } from '../../aws/support/queues.ts';
import { createTestResources } from '../../aws/support/resources.ts';
import { deploymentEnv, emulatorEndpoint, runCli } from '../../support/cli.ts';
import { createQueueHandler } from '../../support/queues.ts';
import { contextWithoutDeadline } from '../../support/sqs-events.ts';

/** Creates the target `orders` with a dead-letter queue, and a handler that fails for the bodies in `poisonBodies`. */
export async function createOrdersQueue() {
  const { settings } = await createTestResources();
  const name = `${settings.bucket}-orders.fifo`;
  const deadLetterQueue = await createFifoQueue(`${settings.bucket}-orders-dead.fifo`);
  const redrivePolicy = { deadLetterTargetArn: deadLetterQueue.arn, maxReceiveCount: 1000 };
  const queue = await createFifoQueue(name, { RedrivePolicy: JSON.stringify(redrivePolicy) });
  const targets = { ...settings.targets, 'dead-letters': deadLetterQueue.url, orders: queue.url };
  const backend = onAws({ ...settings, targets, observe: () => {} });
  // The emulator delivers a message as soon as it is sent, so long polling would only add waiting.
  const source = new QueueSource(emulatorEndpoint, queue, 0);

  const poisonBodies = new Set<string>();
  const processedBodies: string[] = [];
  /** The record of each call of the handler. */
  const records: SQSRecord[] = [];
  const handler = createQueueHandler(
    {
      parse: String,
      async handle({ body, record }) {
        records.push(record);
        if (poisonBodies.has(body)) throw permanent('bad', `${body} is bad`);
        processedBodies.push(body);
      },
    },
    backend,
  );

  return {
    name,
    url: queue.url,
    deadLetterUrl: deadLetterQueue.url,
    records,
    backend,
    poisonBodies,
    processedBodies,
    lanekeeper: (...args: readonly string[]) =>
      runCli(args, { env: deploymentEnv({ ...settings, targets }) }),
    /** The first letter of a body is its group. */
    async send(...bodies: readonly string[]) {
      for (const body of bodies)
        await backend.sender.send('orders', [
          { id: body, groupId: parseGroupId(body.charAt(0)), body },
        ]);
    },
    /** Runs the handler until the queue delivers no more messages. */
    async drain() {
      for (;;) {
        const records = await source.receive(new AbortController().signal);
        if (records.length === 0) return;
        const response = await handler({ Records: [...records] }, contextWithoutDeadline);
        const failedIds = response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
        await source.delete(records.filter(({ messageId }) => !failedIds.includes(messageId)));
      }
    },
  };
}

async function createFifoQueue(QueueName: string, attributes: Record<string, string> = {}) {
  const command = new CreateQueueCommand({
    QueueName,
    Attributes: { FifoQueue: 'true', ...attributes },
  });
  const { QueueUrl: url = '' } = await new SQSClient({}).send(command);
  return { url, arn: await readQueueArn(url) };
}
