// What a handler does on Lambda if nobody has told it that its event source mapping reports failures.

import middy from '@middy/core';
import type { Context, SQSRecord } from 'aws-lambda';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  defineConsumer,
  defineQueue,
  fifoHandler,
  seconds,
  streamHandler,
  type TelemetryEvent,
  unavailable,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { startStubEndpoint } from '../aws/support/stub-endpoint.ts';
import { createRecord, createSqsEvent, createTestBackend } from '../support/backend.ts';
import { copyJob, createCopyJobRow, getEnvelopes } from '../support/copy-job.ts';
import { completeWithInput, countJob, submitJobMessages } from '../support/count-job.ts';
import { kafkaEvent, kafkaRecord } from './streams/events.ts';

const queueArn = createRecord('A1').eventSourceARN;
const context = { awsRequestId: 'request-1', getRemainingTimeInMillis: () => 60_000 } as Context;
const unfinished = { code: 'batch-unfinished' };

afterEach(() => void vi.unstubAllEnvs());

interface Account {
  /** The id of a message that SQS fails to delete. */
  readonly stuck?: string;
  readonly isDenied?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

/** Plays both SQS and Lambda's runtime API. `deletions` has the ids in each request to delete messages. */
async function startAws({ stuck, isDenied, env }: Account = {}) {
  const deletions: string[][] = [];
  const queueUrls = new Set<string>();
  const results: string[] = [];
  const server = await startStubEndpoint((body, { url = '', headers }) => {
    if (url.startsWith('/2018-06-01/')) {
      results.push(url);
      return { status: 202, body: '' };
    }
    // The role has only the permissions that a mapping needs.
    if (isDenied || headers['x-amz-target'] !== 'AmazonSQS.DeleteMessageBatch')
      return { status: 403, body: '{"__type":"AccessDenied"}' };
    const input: { QueueUrl: string; Entries: { ReceiptHandle: string }[] } = JSON.parse(body);
    const ids = input.Entries.map(({ ReceiptHandle }) => ReceiptHandle.replace('handle-', ''));
    deletions.push(ids);
    queueUrls.add(input.QueueUrl);
    const failed = input.Entries.filter((_, index) => ids[index] === stuck);
    const Failed = failed.map((entry) => ({ ...entry, Code: 'InternalError' }));
    return { body: JSON.stringify({ Failed }) };
  });
  const variables = {
    AWS_LAMBDA_RUNTIME_API: new URL(server.url).host,
    AWS_ENDPOINT_URL: server.url,
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    ...env,
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  return { ...server, deletions, queueUrls, results };
}

/** A message fails if its id ends in `!`. */
function handle({ id }: { readonly id: string }): Promise<undefined> {
  return id.endsWith('!') ? Promise.reject(new Error('down')) : Promise.resolve(undefined);
}

function createHandler() {
  const events: TelemetryEvent[] = [];
  const handler = fifoHandler({
    parse: String,
    handle,
    observe: (event) => void events.push(event),
  });
  const invoke = (ids: readonly string[], overrides: Partial<SQSRecord> = {}) =>
    handler(createSqsEvent(...ids.map((id) => createRecord(id, overrides))), context);
  const listFailedRequests = () =>
    events.flatMap((event) => (event.kind === 'queue-request-failed' ? event.failure.message : []));
  return { handler, invoke, listFailedRequests };
}

describe('behind an unknown mapping, a handler for SQS', () => {
  it('deletes the finished messages of each group in order, and throws an error that names both settings', async () => {
    await using aws = await startAws();

    await expect(createHandler().invoke(['A1', 'A2', 'A3!', 'A4', 'B1'])).rejects.toMatchObject({
      code: 'batch-unfinished',
      message: expect.stringMatching(
        /turn on ReportBatchItemFailures.*and then set.*LANEKEEPER_REPORTS_FAILURES to true/,
      ),
    });
    expect(aws.deletions).toEqual([['A1', 'B1'], ['A2']]);
  });

  it('makes no request if every message succeeds', async () => {
    await using aws = await startAws();

    expect(await createHandler().invoke(['A1', 'B1'])).toEqual({ batchItemFailures: [] });
    expect(aws.requests).toEqual([]);
  });

  it('stops a group at the first message that SQS fails to delete, and still throws', async () => {
    await using aws = await startAws({ stuck: 'A1' });
    const { invoke, listFailedRequests } = createHandler();

    await expect(invoke(['A1', 'A2', 'B1', 'B2', 'C1!'])).rejects.toMatchObject(unfinished);
    expect(aws.deletions).toEqual([['A1', 'B1'], ['B2']]);
    expect(listFailedRequests()).toEqual([expect.stringMatching(/run again.*InternalError/)]);
  });

  it('throws, and logs why, if it may not delete messages', async () => {
    await using _ = await startAws({ isDenied: true });
    const { invoke, listFailedRequests } = createHandler();

    await expect(invoke(['A1', 'B1!'])).rejects.toMatchObject(unfinished);
    expect(listFailedRequests()).toEqual([expect.stringMatching(/run again.*AccessDenied/)]);
  });

  it('deletes the large batch of a standard queue in requests of ten messages', async () => {
    await using aws = await startAws();
    const ids = Array.from({ length: 25 }, (_, index) => `A${index}`);
    const eventSourceARN = 'arn:aws-cn:sqs:cn-north-1:123456789012:mails';

    await expect(createHandler().invoke(['B1!', ...ids], { eventSourceARN })).rejects.toThrow();
    expect(aws.deletions).toEqual([ids.slice(0, 10), ids.slice(10, 20), ids.slice(20)]);
    expect([...aws.queueUrls]).toEqual([
      'https://sqs.cn-north-1.amazonaws.com.cn/123456789012/mails',
    ]);
  });

  it.each([
    ['Lambda', {}],
    ['Lambda Managed Instances', { AWS_LAMBDA_MAX_CONCURRENCY: '8' }],
  ])('fails the invocation on %s even if middleware answers the error', async (_, env) => {
    await using aws = await startAws({ env });
    const seen: unknown[] = [];
    const wrapped = middy(createHandler().handler, { timeoutEarlyInMillis: 0 }).onError(
      ({ error }) => {
        seen.push(error, [...aws.results]);
        return { statusCode: 500 };
      },
    );

    await wrapped(createSqsEvent(createRecord('A1!')), context);

    expect(seen).toMatchObject([unfinished, ['/2018-06-01/runtime/invocation/request-1/error']]);
  });

  it('keeps a message of a defineQueue that only wants to wait', async () => {
    await using aws = await startAws();
    const queue = defineQueue({
      name: 'orders',
      parse: String,
      handle: async ({ id }, { retryLater }) =>
        id === 'B1' ? retryLater({ after: seconds(30) }) : undefined,
    });
    const event = createSqsEvent(createRecord('A1'), createRecord('B1'));

    await expect(createHandlerOn(queue, createTestBackend())(event, context)).rejects.toMatchObject(
      unfinished,
    );
    expect(aws.deletions).toEqual([['A1']]);
  });

  it("keeps a consumer's failed event, and the later events of its job", async () => {
    await using aws = await startAws();
    const consumer = defineConsumer({
      name: 'mails',
      events: copyJob,
      handle: ({ id }) => handle({ id: id.endsWith(':2') ? `${id}!` : id }),
    });
    const records = getEnvelopes(createCopyJobRow('a', { events: 3 })).map((envelope, index) =>
      createRecord(`A${index + 1}`, { body: JSON.stringify(envelope) }),
    );
    const handler = createHandlerOn(consumer, createTestBackend());

    await expect(handler(createSqsEvent(...records), context)).rejects.toMatchObject(unfinished);
    expect(aws.deletions).toEqual([['A1']]);
  });

  it("keeps the message of a job whose row can't be written", async () => {
    await using aws = await startAws();
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const event = createSqsEvent(...(await submitJobMessages(backend, job, 'A1', 'B2')));
    const unreachable = String(backend.job('count', 'B2')['id']);
    const commit = backend.store.commit.bind(backend.store);
    vi.spyOn(backend.store, 'commit').mockImplementation((writes) =>
      JSON.stringify(writes).includes(unreachable)
        ? Promise.reject(unavailable('down', 'DynamoDB is down'))
        : commit(writes),
    );

    await expect(createHandlerOn(job, backend)(event, context)).rejects.toMatchObject(unfinished);
    expect(aws.deletions).toEqual([['A1']]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded' });
  });
});

describe('a mapping is', () => {
  const ownQueue = { LANEKEEPER_REPORTS_FAILURES: 'own-queue', LANEKEEPER_QUEUE_ARN: queueArn };

  it.each([
    ['the user states that it reports failures', { LANEKEEPER_REPORTS_FAILURES: 'true' }],
    ['a construct has created it', ownQueue],
    ['the handler runs in a unit test', { AWS_LAMBDA_RUNTIME_API: '' }],
  ])('known if %s, so the handler lists the failed messages', async (_, env) => {
    await using aws = await startAws({ env });

    expect(await createHandler().invoke(['A1', 'B1!'])).toEqual({
      batchItemFailures: [{ itemIdentifier: 'B1!' }],
    });
    expect(aws.requests).toEqual([]);
  });

  it.each([
    [
      'an emulator has no runtime API',
      { AWS_LAMBDA_RUNTIME_API: '', LAMBDA_TASK_ROOT: '/var/task' },
    ],
    ['the statement is false', { LANEKEEPER_REPORTS_FAILURES: 'false' }],
    ["it was added to a construct's function", { ...ownQueue, LANEKEEPER_QUEUE_ARN: 'another' }],
  ])('unknown if %s', async (_, env) => {
    await using _aws = await startAws({ env });

    await expect(createHandler().invoke(['A1!'])).rejects.toMatchObject(unfinished);
  });

  it("unknown even if a wrapper drops Lambda's context", async () => {
    await using aws = await startAws();
    const event = createSqsEvent(createRecord('A1'), createRecord('B1!'));

    await expect(createHandler().handler(event, undefined as never)).rejects.toMatchObject(
      unfinished,
    );
    expect(aws.deletions).toEqual([['A1']]);
  });

  it('known for a hand-written event, even if the tests themselves run on Lambda', async () => {
    await using aws = await startAws();

    expect(await createHandler().invoke(['A1!'], { eventSourceARN: '' })).toEqual({
      batchItemFailures: [{ itemIdentifier: 'A1!' }],
    });
    expect(aws.requests).toEqual([]);
  });

  it('known in startLocal, even if the tests themselves run on Lambda', async () => {
    await using aws = await startAws();
    const handler = fifoHandler({ parse: JSON.parse, handle: ({ body }) => handle(body) });
    await using local = await startLocal({ handlers: { 'orders.fifo': handler }, observe() {} });

    await local.queue('orders.fifo').send({ id: 'A1!' }, { group: 'A' });
    await local.runUntilIdle();

    expect(local.queue('orders.fifo').deadLetters()).toHaveLength(1);
    expect(aws.requests).toEqual([]);
  });
});

describe('a stream handler with a failed record', () => {
  const handler = streamHandler({
    source: 'kafka',
    parse: String,
    handle: ({ body }) => handle({ id: body }),
    observe() {},
  });
  const event = kafkaEvent(
    ...['A1', 'B1!'].map((value, offset) =>
      kafkaRecord(['orders', 0, offset], { key: value, value }),
    ),
  );

  it('fails the invocation behind an unknown mapping', async () => {
    await using aws = await startAws();

    await expect(handler(event, context)).rejects.toMatchObject(unfinished);
    expect(aws.results).toEqual(['/2018-06-01/runtime/invocation/request-1/error']);
  });

  it('lists that record behind a known mapping', async () => {
    await using _ = await startAws({ env: { LANEKEEPER_REPORTS_FAILURES: 'true' } });

    expect(await handler(event, context)).toEqual({
      batchItemFailures: [{ itemIdentifier: { partition: 'orders-0', offset: 1 } }],
    });
  });
});
