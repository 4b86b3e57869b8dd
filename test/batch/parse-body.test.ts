import { runInNewContext } from 'node:vm';
import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { BodyParser } from '../../lib/batch/parse-body.ts';
import {
  defineConsumer,
  defineJob,
  fifoHandler,
  permanent,
  seconds,
  streamHandler,
  transient,
  unavailable,
} from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  createTestClock,
  failedIds,
  QueueBackend,
  sqsRecord,
} from '../support/sqs-events.ts';
import { kafkaEvent, kafkaRecord, kinesisRecord } from './streams/events.ts';

/** Delivers one message with this text. Returns the bodies that the handler got, the failed ids and the failure. */
async function deliver<Body>(parser: BodyParser<Body>, text: string) {
  const backend = new QueueBackend();
  const bodies: Body[] = [];
  const handler = createQueueHandler<Body>(
    {
      ...parser,
      poison: 'block',
      async handle({ body }) {
        bodies.push(body);
      },
    },
    backend,
  );
  const response = await handler(
    { Records: [sqsRecord('A1', { body: text })] },
    contextWithoutDeadline,
  );
  const [event] = backend.telemetry;
  const failure = event !== undefined && 'failure' in event ? event.failure : undefined;
  return { bodies, failed: failedIds(response), failure };
}

const total = z.object({ total: z.coerce.number() });
const text = '{"total":"1"}';

describe('a body', () => {
  it.each<[string, { parser: BodyParser<unknown>; body: unknown }]>([
    ['zod', { parser: { schema: total }, body: { total: 1 } }],
    ['valibot', { parser: { schema: v.object({ total: v.string() }) }, body: { total: '1' } }],
    [
      'arktype',
      { parser: { schema: type({ total: 'string.numeric.parse' }) }, body: { total: 1 } },
    ],
    ['a parser', { parser: { parse: (input) => input.length }, body: 13 }],
    ['an async parser', { parser: { parse: async (input) => input }, body: text }],
  ])('is parsed by %s', async (_, { parser, body }) => {
    const { bodies, failed } = await deliver(parser, text);

    expect(bodies).toEqual([body]);
    expect(failed).toEqual([]);
  });

  it.each<[string, { unwrap: 'sns' | 'event-bridge'; body: unknown }]>([
    [
      'an SNS notification',
      { unwrap: 'sns', body: { Type: 'Notification', TopicArn: 'arn', Message: text } },
    ],
    [
      'an EventBridge event',
      {
        unwrap: 'event-bridge',
        body: { source: 'shop', 'detail-type': 'order', detail: { total: 1 } },
      },
    ],
  ])('is taken out of %s', async (_, { unwrap, body }) => {
    const { bodies } = await deliver({ schema: total, unwrap }, JSON.stringify(body));

    expect(bodies).toEqual([{ total: 1 }]);
  });

  it.each<
    [string, { parser: BodyParser<unknown>; input: string; code: string; expectedText: string }]
  >([
    [
      'is not JSON',
      {
        parser: { schema: total },
        input: 'secret {',
        code: 'body-not-json',
        expectedText: '(8 characters)',
      },
    ],
    [
      'is empty',
      {
        parser: { schema: total },
        input: '',
        code: 'body-not-json',
        expectedText: '(0 characters)',
      },
    ],
    [
      'does not match the schema',
      {
        parser: { schema: v.object({ list: v.array(v.object({ total: v.number() })) }) },
        input: '{"list":[{"total":"secret"}]}',
        code: 'body-invalid',
        expectedText: 'list.0.total',
      },
    ],
    [
      'is not an SNS notification',
      {
        parser: { schema: total, unwrap: 'sns' },
        input: '{"secret":1}',
        code: 'body-not-wrapped',
        expectedText: 'a field "Message"',
      },
    ],
    [
      'is not an object',
      {
        parser: { schema: total, unwrap: 'sns' },
        input: 'null',
        code: 'body-not-wrapped',
        expectedText: 'a field "Message"',
      },
    ],
    [
      'wraps invalid JSON',
      {
        parser: { schema: total, unwrap: 'sns' },
        input: '{"Message":"secret"}',
        code: 'body-not-json',
        expectedText: '(6 characters)',
      },
    ],
    [
      'is not an EventBridge event',
      {
        parser: { schema: total, unwrap: 'event-bridge' },
        input: '{"secret":1}',
        code: 'body-not-wrapped',
        expectedText: 'a field "detail"',
      },
    ],
    [
      'is refused by the parser',
      {
        parser: {
          parse: () => {
            throw new RangeError('no such line');
          },
        },
        input: 'secret',
        code: 'body-unreadable',
        expectedText: 'no such line',
      },
    ],
    [
      'is refused by a promise from another realm',
      {
        parser: {
          parse: () =>
            runInNewContext('Promise.reject(refusal)', { refusal: new RangeError('no such line') }),
        },
        input: 'secret',
        code: 'body-unreadable',
        expectedText: 'no such line',
      },
    ],
  ])(
    'that %s fails permanently without reaching the handler',
    async (_, { parser, input, code, expectedText }) => {
      const { bodies, failed, failure } = await deliver(parser, input);

      expect(failed).toEqual(['A1']);
      expect(bodies).toEqual([]);
      expect(failure).toMatchObject({ code, action: 'give-up' });
      expect(failure?.message).toContain(expectedText);
    },
  );

  it.each<[string, { parser: BodyParser<unknown>; input: string }]>([
    ['not JSON', { parser: { schema: total, unwrap: 'sns' }, input: 'secret {' }],
    ['not wrapped', { parser: { schema: total, unwrap: 'sns' }, input: '{"secret":1}' }],
    ['refused by the schema', { parser: { schema: total }, input: '{"total":"secret"}' }],
    ['refused by a custom parser', { parser: { parse: JSON.parse }, input: 'secret {' }],
  ])('is not quoted in the error if it is %s', async (_, { parser, input }) => {
    const { failure } = await deliver(parser, input);

    expect(failure?.message).not.toContain('secret');
    expect(JSON.stringify(failure?.facts)).not.toContain('secret');
  });

  it('that is invalid stops only its own group', async () => {
    const handler = fifoHandler({
      schema: z.object({ name: z.string() }),
      observe: () => {},
      handle: async () => {},
    });
    const Records = [sqsRecord('A1', { body: '{' }), sqsRecord('A2'), sqsRecord('B1')];

    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A1', 'A2']);
  });
});

describe("an envelope that doesn't match the schema", () => {
  const schema = z.object({ id: z.string() });
  const event = JSON.stringify({ 'detail-type': 'paid', detail: { id: 'a' } });
  const notify = (Message: string) => JSON.stringify({ TopicArn: 'arn:topic', Message });

  it.each([
    ['sns', notify('{"id":"a"}')],
    ['event-bridge', event],
  ] as const)('fails with the advice to unwrap %s, which then works', async (unwrap, text) => {
    expect((await deliver({ schema }, text)).failure?.message).toContain(
      `set "unwrap" to '${unwrap}'`,
    );
    expect((await deliver({ schema, unwrap }, text)).bodies).toEqual([{ id: 'a' }]);
  });

  it('fails without that advice inside another envelope, because "unwrap" is already set', async () => {
    const { failure } = await deliver({ schema, unwrap: 'sns' }, notify(event));

    expect(failure?.message).toMatch(/does not match the schema(?!.*unwrap)/);
  });
});

describe('a byte order mark', () => {
  const mark = '\uFEFF';
  const schema = z.unknown();
  const body = { id: '1800000000000000123', note: `${mark}stays inside a text` };
  const json = `{"id":${body.id},"note":"${body.note}"}`;

  it.each<[string, BodyParser<unknown>, string]>([
    ['a queue', { schema }, mark + json],
    ['SNS', { schema, unwrap: 'sns' }, JSON.stringify({ Message: mark + json })],
    ['EventBridge', { schema, unwrap: 'event-bridge' }, `${mark}{"detail":${json}}`],
  ])('is skipped at the start of a body from %s', async (_, parser, input) => {
    expect((await deliver(parser, input)).bodies).toEqual([body]);
  });

  it.each([
    ['kinesis', { Records: [kinesisRecord('A1', 1, mark + json)] }],
    ['kafka', kafkaEvent(kafkaRecord(['t', 0, 0], { key: 'a', value: mark + json }))],
  ] as const)('is skipped at the start of a record from %s', async (source, event) => {
    const bodies: unknown[] = [];
    const handle = async (record: { body: unknown }) => void bodies.push(record.body);

    await streamHandler({ source, schema, handle })(event as never, contextWithoutDeadline);

    expect(bodies).toEqual([body]);
  });

  it("doesn't hide a test event of S3", async () => {
    const event = `${mark}{"Service":"Amazon S3","Event":"s3:TestEvent"}`;

    expect(await deliver({ schema }, event)).toMatchObject({ bodies: [], failed: [] });
  });

  it('reaches a parser, which may check the signature of the text', async () => {
    expect((await deliver({ parse: String }, mark + json)).bodies).toEqual([mark + json]);
  });
});

describe('an integer that is too long for JavaScript', () => {
  const id = '1800000000000000123';
  const order = `{"id":${id}}`;
  const schema = z.object({ id: z.coerce.string() });

  it.each<[string, BodyParser<unknown>, string]>([
    ['a queue', { schema }, order],
    ['SNS', { schema, unwrap: 'sns' }, JSON.stringify({ Message: order })],
    ['EventBridge', { schema, unwrap: 'event-bridge' }, `{"detail":${order}}`],
  ])('keeps its digits in a body from %s', async (_, parser, body) => {
    expect((await deliver(parser, body)).bodies).toEqual([{ id }]);
  });

  it.each([
    ['kinesis', { Records: [kinesisRecord('A1', 1, order)] }],
    ['kafka', kafkaEvent(kafkaRecord(['t', 0, 0], { key: 'a', value: order }))],
  ] as const)('keeps its digits in a record from %s', async (source, event) => {
    const bodies: unknown[] = [];
    const handle = async ({ body }: { body: unknown }) => void bodies.push(body);

    await streamHandler({ source, schema, handle })(event as never, contextWithoutDeadline);

    expect(bodies).toEqual([{ id }]);
  });

  it('fails a schema that wants a number, with the name of its field and the way out', async () => {
    const numbers = z.object({ ids: z.array(z.number()), name: z.string().optional() });

    const long = await deliver({ schema: numbers }, `{"ids":[1,-${id}]}`);
    const other = await deliver({ schema: numbers }, `{"ids":["1"],"name":${id}}`);

    expect(long.failure).toMatchObject({
      code: 'body-invalid',
      // `z.coerce.string()` would turn every null into the same id, so those messages would count as duplicates.
      message: expect.stringMatching(/: ids\.1: .*beyond 2\^53.*a number or a string, as z\.union/),
    });
    expect(other.failure?.message).toMatch(/: ids\.0: .*received string$/);
  });

  it('leaves strings, decimals and shorter integers as they are', async () => {
    const others = String.raw`"a \" ${id} \\",0.${id},${id}.5,${id}e-3,9007199254740991,{"${id}":1}`;

    const { bodies } = await deliver(
      { schema: z.unknown() },
      `[${others},-${id},9007199254740993]`,
    );

    expect(bodies).toEqual([[...JSON.parse(`[${others}]`), `-${id}`, '9007199254740993']]);
  });

  it("stays a number in a job's event", async () => {
    const outputs: unknown[] = [];
    const count = defineJob({ name: 'count', input: z.null(), run: async () => ({ stars: 1e20 }) });
    const handle = async ({ data }: { data: unknown }) => void outputs.push(data);
    const consumers = [defineConsumer({ name: 'sky', events: count, handle })];
    await using local = await startLocal({ jobs: [count], consumers });

    await local.jobs.submit(count, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(outputs).toMatchObject([{ stars: 1e20 }]);
  });
});

describe('an error in parse', () => {
  const classify = (error: unknown) => (error instanceof RangeError ? 'outage' : undefined);

  async function observeEffects(code: { parse(text: string): unknown; handle(): Promise<void> }) {
    const backend = new QueueBackend(createTestClock());
    const handler = createQueueHandler({ ...code, retry: { classify } }, backend);
    await handler({ Records: [sqsRecord('A1')] }, contextWithoutDeadline);
    return { telemetry: backend.telemetry, timeouts: backend.visibility.timeouts };
  }

  it.each([
    [
      'outage',
      Object.assign(new Error('slow down'), { name: 'ThrottlingException', $metadata: {} }),
    ],
    ['outage', new RangeError('only classify knows this one')],
    ['not-found', Object.assign(new Error('not there yet'), { name: 'NoSuchKey' })],
    [
      'handler-threw',
      Object.assign(new Error('there is no such secret'), {
        name: 'ResourceNotFoundException',
        $metadata: { httpStatusCode: 400 },
      }),
    ],
    ['busy', transient('busy', 'try again', { retryAfter: seconds(90) })],
    ['down', unavailable('down', 'the registry is down')],
    ['too-old', permanent('too-old', 'the format is too old')],
  ])('has the same effect as in handle: %s, %s', async (code, error) => {
    const reject = () => Promise.reject(error);
    const throwAtOnce = () => {
      throw error;
    };
    const inHandle = await observeEffects({ parse: String, handle: reject });

    expect(inHandle.telemetry[0]).toMatchObject({ failure: { code } });
    for (const parse of [reject, throwAtOnce])
      expect(await observeEffects({ parse, async handle() {} })).toEqual(inHandle);
  });
});
