import middy from '@middy/core';
import eventNormalizer from '@middy/event-normalizer';
import sqsPartialBatchFailure from '@middy/sqs-partial-batch-failure';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { BodyParser } from '../../lib/batch/parse-body.ts';
import { createHandler } from '../../lib/definitions/create-handler.ts';
import {
  createJobs,
  defineConsumer,
  defineJob,
  fifoHandler,
  type Handler,
  permanent,
  streamHandler,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { dynamodbEvent, kafkaEvent, kafkaRecord, kinesisRecord } from '../streams/events.ts';
import { createContext, createTestBackend } from '../support/backend.ts';
import { subscribeHandler } from '../support/consumers.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  failedIds,
  QueueBackend,
  sqsEvent,
  sqsRecord,
} from '../support/sqs-events.ts';

const withNormalizer = <Event, Response>(handler: Handler<Event, Response>) =>
  middy<Event, Response>(handler, { timeoutEarlyInMillis: 0 }).use(eventNormalizer());

const schema = z.object({ cents: z.number() });
const text = '{"cents":85}';
const eventWithBody = (body: string) => ({ Records: [sqsRecord('A1', { body })] });
const stamp = defineJob({ name: 'stamp', input: z.null(), run: async () => {} });

describe('behind middleware that parses bodies', () => {
  it.each<[string, BodyParser<unknown>, string]>([
    ['a schema', { schema }, text],
    ['a parser', { parse: JSON.parse }, text],
    ['unwrap', { schema, unwrap: 'sns' }, JSON.stringify({ Type: 'Notification', Message: text })],
  ])('a handler with %s gets its body, with and without a backend', async (_, parser, body) => {
    const bodies: unknown[] = [];
    const handle = async (message: { body: unknown }) => void bodies.push(message.body);
    const settings = { ...parser, handle };

    for (const handler of [fifoHandler(settings), createQueueHandler(settings, new QueueBackend())])
      await withNormalizer(handler)(eventWithBody(body), contextWithoutDeadline);

    expect(bodies).toEqual([{ cents: 85 }, { cents: 85 }]);
  });

  it('a poison message becomes a dead letter with its text', async () => {
    const backend = new QueueBackend();
    const handler = createQueueHandler(
      { schema, handle: () => Promise.reject(permanent('no', 'no')) },
      backend,
    );

    await withNormalizer(handler)(eventWithBody(text), contextWithoutDeadline);

    expect(backend.sent).toMatchObject([{ entry: { body: text } }]);
  });

  it('a job runs', async () => {
    const backend = createTestBackend();
    await createJobs(backend).submit(stamp, { key: 'a', input: null });
    const command = eventWithBody(backend.sentEarly[0]?.body ?? '');

    await withNormalizer(createHandler(stamp, backend))(command, createContext(backend));

    expect(backend.job('stamp', 'a')).toMatchObject({ status: 'succeeded' });
  });

  it('a consumer gets its event', async () => {
    const types: string[] = [];
    const handle = async ({ type }: { type: string }) => void types.push(type);
    const settings = { name: 'mail', events: stamp, handle };
    await using local = await startLocal({
      jobs: [stamp],
      consumers: [
        subscribeHandler('mail', (backend) =>
          withNormalizer(createHandler(defineConsumer(settings), backend)),
        ),
      ],
    });

    await local.jobs.submit(stamp, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(types).toEqual(['stamp.succeeded']);
  });

  it.each([undefined, { cents: 85n }])(
    'a body that is no longer JSON stays in its queue: %o',
    async (body) => {
      const backend = new QueueBackend();
      const Records = [{ ...sqsRecord('A1'), body: body as never }, sqsRecord('B1')];
      const handler = createQueueHandler({ parse: String, async handle() {} }, backend);

      expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A1']);
      expect(backend.telemetry[0]).toMatchObject({ failure: { code: 'body-not-text' } });
    },
  );

  it.each([
    ['kinesis', { Records: [kinesisRecord('A1', 1, text)] }],
    ['kinesis', { Records: [kinesisRecord('A1', 1, 'plain text')] }],
    ['kafka', kafkaEvent(kafkaRecord(['t', 0, 0], { key: 'a', value: text }))],
    ['dynamodb', dynamodbEvent('A1')],
  ] as const)('a %s record fails with an error that names the cause', async (source, event) => {
    const { observe, telemetry } = new QueueBackend();
    const handler = streamHandler({ source, schema: z.unknown(), observe, async handle() {} });

    await withNormalizer(handler)(event as never, contextWithoutDeadline);

    expect(telemetry).toMatchObject([
      { failure: { code: 'record-decoded', message: expect.stringContaining('middleware') } },
    ]);
  });
});

describe("behind middy's middleware for partial batch failures", () => {
  it('only the messages that are not done stay in the queue', async () => {
    const inner = fifoHandler({
      parse: String,
      observe: () => {},
      async handle({ id }) {
        if (id === 'A2') throw new Error('no');
      },
    });
    const handler = middy(inner).use(sqsPartialBatchFailure({ logger: () => {} }));

    const response = await handler(sqsEvent('A1', 'A2', 'B1', 'A3'), contextWithoutDeadline);

    expect(failedIds(response)).toEqual(['A2', 'A3']);
  });
});
