import { DynamoDBClient, TransactWriteItemsCommand } from '@aws-sdk/client-dynamodb';
import { beforeAll, describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws, transactItems } from '../../../lib/aws/index.ts';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import {
  type Backend,
  createJobs,
  defineJob,
  defineQueue,
  defineTable,
} from '../../../lib/index.ts';
import { createLocalTables } from '../../../lib/local/local-tables.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createResources } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { createRecord, createSqsEvent } from '../../support/backend.ts';
import { context } from '../support/fixtures.ts';
import { readJobMessageRecord } from '../support/job-message-record.ts';
import { createJobStack } from '../support/job-stack.ts';
import { createFifoQueue, uniqueName } from '../support/queues.ts';
import { endpoint } from '../support/real-aws.ts';

const orders = defineTable({
  name: 'orders',
  item: z.object({ id: z.string(), product: z.string(), status: z.string() }),
  partitionKey: 'id',
});
const pay = (id: string) =>
  ({
    update: orders,
    key: { id },
    set: { status: 'paid' },
    when: { status: { ne: 'paid' } },
  }) as const;

const payments = defineQueue({
  name: 'payments',
  schema: z.string(),
  uses: [orders],
  handle: async ({ body }, { done }) => done({ writes: [pay(body)] }),
});
const payment = defineJob({
  name: 'payment',
  input: z.null(),
  uses: [orders],
  run: (job) => job.commit('pay', [pay(job.key)]),
});

describe('an update of a row that is not saved yet', () => {
  const codes: string[] = [];
  let backend: Backend;
  beforeAll(async () => {
    const { settings } = await createJobStack([payment]);
    const own = { endpoint, prefix: uniqueName(), tables: [orders], queues: [], topics: [] };
    const aws = onAws({
      ...settings,
      tables: { ...(await createResources(own)).tables, ...settings.tables },
      targets: { ...settings.targets, 'dead-letters': await createFifoQueue() },
      observe: (event) => void (event.kind === 'message-failed' && codes.push(event.failure.code)),
    });
    // The test hands the messages over itself, so no queue could delay them.
    backend = {
      ...overrideBackend(aws, {}),
      visibility: { changeVisibility: async () => ['hidden'] },
    };
  });
  const readOrder = (id: string) => backend.store.read('orders', { id });
  const saveOrder = (id: string) =>
    createLocalTables(backend).commit([
      { put: orders, item: { id, product: 'ticket', status: 'open' }, when: 'absent' },
    ]);

  it('returns its message until the row is there', async () => {
    const event = createSqsEvent(createRecord('A1', { body: '"m"' }));
    const deliver = () => createHandlerOn(payments, backend)(event, context);

    expect((await deliver()).batchItemFailures).toHaveLength(1);
    expect(codes).toEqual(['row-missing']);
    await saveOrder('m');

    expect((await deliver()).batchItemFailures).toEqual([]);
    expect(await readOrder('m')).toEqual({ id: 'm', product: 'ticket', status: 'paid' });
  });

  it('lets its job wait for a retry', async () => {
    const jobs = createJobs(backend);
    const job = await jobs.submit(payment, { key: 'j', input: null });
    const deliver = async () =>
      createHandlerOn(payment, backend)(
        createSqsEvent(await readJobMessageRecord(backend, job)),
        context,
      );

    await deliver();
    expect(await jobs.get(payment, 'j')).toMatchObject({ status: 'waiting' });
    expect(await readOrder('j')).toBeUndefined();
    await saveOrder('j');
    await jobs.retry(payment, 'j');
    await deliver();

    expect(await jobs.get(payment, 'j')).toMatchObject({ status: 'succeeded' });
    expect(await readOrder('j')).toEqual({ id: 'j', product: 'ticket', status: 'paid' });
  });

  it('cancels the transaction of transactItems', async () => {
    const TransactItems = await transactItems([pay('t')], backend);

    await expect(
      new DynamoDBClient({ endpoint }).send(new TransactWriteItemsCommand({ TransactItems })),
    ).rejects.toMatchObject({ CancellationReasons: [{ Code: 'ConditionalCheckFailed' }] });
    expect(await readOrder('t')).toBeUndefined();
  });
});
