import type { SQSEvent } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { exponentialBackoff } from '../../lib/aws/index.ts';
import { fifoHandler, seconds } from '../../lib/index.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  failedIds,
  fifoQueue,
  QueueBackend,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

const parse = (text: string): unknown => JSON.parse(text);

describe('an event', () => {
  const started: string[] = [];
  const settings = { parse, handle: async ({ id }: { id: string }) => void started.push(id) };
  const refusal = (text: string) => ({
    code: 'event-invalid',
    message: expect.stringContaining(text),
  });

  it.each([
    [{ routeKey: 'GET /', body: 'secret' }, 'got an object with the fields ["routeKey","body"]. '],
    [undefined, 'got undefined'],
    [{ Records: 'x' }, 'must have a list of Records'],
    [{ Records: [{ Body: '{}' }] }, 'has no body, got an object with the fields ["Body"]'],
    [{ Records: [null] }, 'Records[0] has no body'],
    [{ Records: [{ EventSource: 'aws:sns', Sns: {} }] }, 'got a record from "aws:sns"'],
    [{ Records: [sqsRecord('A1'), { eventSource: 'aws:s3' }] }, 'Records[1] has no body'],
  ])('that is not from SQS is refused before any message runs: %j', async (event, text) => {
    const response = fifoHandler(settings)(event as SQSEvent, contextWithoutDeadline);

    await expect(response).rejects.toMatchObject(refusal(text));
    expect(started).toEqual([]);
  });

  it.each([
    ['messageId', ''],
    ['eventSourceARN', undefined],
    ['eventSourceARN', 'arn:aws:sns:eu-west-1:1:topic.fifo'],
    ['attributes', {}],
  ])('is refused by a definition if %s is %j', async (field, value) => {
    const Records = [sqsRecord('A1'), { ...sqsRecord('A2'), [field]: value }];
    const handler = createQueueHandler(settings, new QueueBackend());

    await expect(handler({ Records }, contextWithoutDeadline)).rejects.toMatchObject(
      refusal(`Records[1].${field}`),
    );
    expect(started).toEqual([]);
  });
});

describe("the events of a team's unit tests", () => {
  const inGroup = (MessageGroupId: string) => ({ attributes: { MessageGroupId } });
  const blank = { eventSourceARN: '', attributes: { ApproximateReceiveCount: '' } };

  it.each([
    ['only a body', [{}, {}], ['record-0']],
    ['blank fields', [{ ...blank, messageId: '7' }, blank], ['7']],
    ['groups, but no ARN', ['a', 'b', 'a'].map(inGroup), ['record-0', 'record-2']],
    ['a made-up ARN', [{ eventSourceARN: 'my-queue' }, {}], ['record-0']],
  ])('run with %s, and a backoff calls no AWS', async (_, fields, failed) => {
    const backend = new QueueBackend();
    const handler = fifoHandler({
      parse: Number,
      observe: backend.observe,
      backoff: exponentialBackoff({ minDelay: seconds(10), maxDelay: seconds(10) }),
      async handle({ body }) {
        if (body === 0) throw new Error('the first record fails');
      },
    });
    const Records = fields.map((each, index) => ({ ...each, body: String(index) }));

    const response = await handler({ Records } as SQSEvent, undefined as never);

    expect(failedIds(response)).toEqual(failed);
    expect(backend.telemetry.filter((event) => 'failure' in event)).toMatchObject([
      { kind: 'message-failed', attempt: 1, failure: { code: 'handler-threw' } },
    ]);
  });

  it('run in order if they name a FIFO queue, but no group', async () => {
    const Records = ['{', '1'].map((body) => ({ body, eventSourceARN: fifoQueue }));
    const handler = fifoHandler({ parse, observe() {}, async handle() {} });

    const response = await handler({ Records } as SQSEvent, contextWithoutDeadline);

    expect(failedIds(response)).toEqual(['record-0', 'record-1']);
  });
});

describe('a message', () => {
  it('has the id, group, attempt and time of its record', async () => {
    const seen: unknown[] = [];
    const handler = fifoHandler({
      parse,
      async handle({ record: _, ...message }) {
        seen.push(message);
      },
    });
    const records = [
      sqsRecord('A1', { receives: 3, sentAt: 1_700_000_000_000 }),
      sqsRecord('A2', { queue: standardQueue }),
    ];

    await handler({ Records: records.slice(0, 1) }, contextWithoutDeadline);
    await handler({ Records: records.slice(1) }, contextWithoutDeadline);

    expect(seen).toEqual([
      {
        id: 'A1',
        body: { name: 'A1' },
        groupId: 'A',
        sequenceNumber: '00000000000000000001',
        attempt: 3,
        sentAt: 1_700_000_000_000,
      },
      {
        id: 'A2',
        body: { name: 'A2' },
        groupId: 'A2',
        sequenceNumber: undefined,
        attempt: 1,
        sentAt: 0,
      },
    ]);
  });
});
