import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { openReceiver } from '../../../lib/aws/sqs/receiver.ts';
import { defineQueue, defineTable, seconds } from '../../../lib/index.ts';
import { createLocalTables } from '../../../lib/local/local-tables.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { context } from '../support/fixtures.ts';
import { createFifoQueue, uniqueName } from '../support/queues.ts';
import { endpoint } from '../support/real-aws.ts';
import { createTestResources } from '../support/resources.ts';

const accounts = defineTable({
  name: 'accounts',
  item: z.object({ id: z.string(), status: z.string() }),
  partitionKey: 'id',
});
const key = { id: 'ada' };

const changes = defineQueue({
  name: 'changes',
  parse: String,
  uses: [accounts],
  async handle({ body: status }, { tables, done }) {
    if ((await tables.get(accounts, key))?.status === status) return;
    return done({ writes: [{ update: accounts, key, set: { status } }] });
  },
});

it('leaves an account closed if SQS repeats the batch of "active" and "closed"', async () => {
  const { settings } = await createTestResources();
  const own = { endpoint, prefix: uniqueName(), tables: [accounts], queues: [], topics: [] };
  const backend = onAws({
    ...settings,
    tables: { ...(await createResources(own)).tables, ...settings.tables },
    targets: { 'dead-letters': await createFifoQueue() },
    observe() {},
  });
  await createLocalTables(backend).commit([{ put: accounts, item: { ...key, status: 'active' } }]);
  const [sqs, QueueUrl] = [new SQSClient({}), await createFifoQueue()];
  for (const status of ['active', 'closed']) {
    const ids = { MessageGroupId: key.id, MessageDeduplicationId: status };
    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: status, ...ids }));
  }
  const receiver = await openReceiver(sqs, QueueUrl);

  // Nothing is deleted, as when the function crashes before its response.
  for (const count of ['1', '2']) {
    const times = { visibilityTimeout: seconds(2), waitTime: seconds(10) };
    const Records = [...(await receiver.receive({ ...times, limit: 10, attemptId: count }))];
    expect(Records).toMatchObject(
      ['active', 'closed'].map((body) => ({
        body,
        attributes: { ApproximateReceiveCount: count },
      })),
    );

    const response = await createHandlerOn(changes, backend)({ Records }, context);

    expect(response).toEqual({ batchItemFailures: [] });
    expect(await backend.store.read('accounts', key)).toEqual({ ...key, status: 'closed' });
  }
});
