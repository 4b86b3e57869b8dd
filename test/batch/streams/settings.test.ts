import middy from '@middy/core';
import type { MSKEvent } from 'aws-lambda';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { streamHandler } from '../../../lib/index.ts';
import { contextWithTimeLeft, sqsEvent } from '../../support/sqs-events.ts';
import {
  dynamodbEvent,
  dynamodbRecord,
  kafkaEvent,
  kafkaRecord,
  kinesisEvent,
  kinesisRecord,
} from './events.ts';

const context = contextWithTimeLeft(60_000);
const anything = v.unknown();
const silent = { observe: () => {} };

const settings = {
  kinesis: { ...silent, source: 'kinesis', parse: String, handle: async () => {} },
  dynamodb: { ...silent, source: 'dynamodb', schema: anything, handle: async () => {} },
  kafka: { ...silent, source: 'kafka', parse: String, handle: async () => {} },
} as const;
const createHandler = (source: keyof typeof settings) =>
  streamHandler(settings[source] as never) as (
    event: unknown,
    lambdaContext: typeof context,
  ) => unknown;

const kinesisWith = (overrides: object) => {
  const record = kinesisRecord('A1', 1);
  return { Records: [{ ...record, kinesis: { ...record.kinesis, ...overrides } }] };
};
const dynamodbWith = (overrides: object) => {
  const record = dynamodbRecord('A1', 1);
  return { Records: [{ ...record, dynamodb: { ...record.dynamodb, ...overrides } }] };
};
const kafkaWith = (overrides: object): MSKEvent =>
  kafkaEvent({ ...kafkaRecord(['t', 0, 1], { key: 'k', value: 'v' }), ...overrides });

describe('an invalid event', () => {
  it.each([
    ['kinesis', 'nothing', undefined],
    ['kinesis', 'no Records', {}],
    ['kinesis', 'an SQS event', sqsEvent('A1')],
    ['kinesis', 'a DynamoDB event', dynamodbEvent('A1')],
    ['kinesis', 'Kafka’s batch', kafkaWith({})],
    ['kinesis', 'a record without a number', kinesisWith({ sequenceNumber: undefined })],
    ['kinesis', 'a record with an empty number', kinesisWith({ sequenceNumber: '' })],
    ['kinesis', 'a record without a partition key', kinesisWith({ partitionKey: undefined })],
    ['dynamodb', 'nothing', undefined],
    ['dynamodb', 'no Records', { Records: 'none' }],
    ['dynamodb', 'Kinesis’ batch', kinesisEvent('A1')],
    ['dynamodb', 'a record without a number', dynamodbWith({ SequenceNumber: undefined })],
    ['dynamodb', 'a record with an empty number', dynamodbWith({ SequenceNumber: '' })],
    ['dynamodb', 'a record without keys', dynamodbWith({ Keys: undefined })],
    ['kafka', 'nothing', undefined],
    ['kafka', 'an SQS event', sqsEvent('A1')],
    ['kafka', 'records that name no partition', { records: [] }],
    ['kafka', 'a partition without a list', { records: { 't-0': {} } }],
    ['kafka', 'a record without an offset', kafkaWith({ offset: undefined })],
    ['kafka', 'a record with a fractional offset', kafkaWith({ offset: 1.5 })],
    ['kafka', 'a record with an offset below zero', kafkaWith({ offset: -1 })],
  ] as const)('is refused: %s with %s', async (source, _, event) => {
    await expect(createHandler(source)(event, context)).rejects.toMatchObject({
      code: 'event-invalid',
      message: expect.stringContaining(
        'Check that the setting "source" of streamHandler names the service that invokes this function',
      ),
    });
  });
});

describe('invalid stream settings', () => {
  it.each([
    [
      'an unknown source',
      { ...settings.kinesis, source: 'sns' },
      '"source" must be one of kinesis, dynamodb, kafka, got "sns"',
    ],
    [
      'a source named like a method of Object',
      { ...settings.kinesis, source: 'toString' },
      'got "toString"',
    ],
    ['no source', { ...settings.kinesis, source: undefined }, 'got undefined'],
    [
      'parse for DynamoDB',
      { ...settings.dynamodb, schema: undefined, parse: String },
      'Use only "schema"',
    ],
    ['unwrap for DynamoDB', { ...settings.dynamodb, unwrap: 'sns' }, 'Use only "schema"'],
    [
      'neither schema nor parser',
      { ...settings.kafka, parse: undefined },
      'exactly one of the settings "schema" and "parse"',
    ],
    ['a bare shape', { ...settings.dynamodb, schema: {} }, 'must be a Standard Schema'],
    ['no handler', { ...settings.kafka, handle: undefined }, 'the handler has no function to call'],
    ['a concurrency of 0', { ...settings.kafka, concurrency: 0 }, 'got 0'],
  ])('are refused at start: %s', (_, wrong, expectedText) => {
    expect(() => streamHandler(wrong as never)).toThrowError(
      expect.objectContaining({
        code: 'setting-invalid',
        message: expect.stringContaining(expectedText),
      }),
    );
  });
});

describe('a large integer in a DynamoDB record', () => {
  it.each([76561198012345679n, 10n ** 17n])('is a bigint at every depth: %s', async (id) => {
    const N = String(id);
    const NewImage = { top: { N }, item: { M: { sku: { N } } }, ids: { NS: [N] } };
    const dynamodb = { SequenceNumber: '1', Keys: { pk: { S: 'cart' } }, NewImage };
    const bodies: unknown[] = [];
    const handle = async ({ body }: { body: unknown }) => void bodies.push(body);

    await streamHandler({ source: 'dynamodb', schema: v.unknown(), handle })(
      { Records: [{ dynamodb }] },
      context,
    );

    expect(bodies).toEqual([{ new: { top: id, item: { sku: id }, ids: new Set([id]) } }]);
  });
});

describe('a stream handler in middy', () => {
  it('runs its batch with the context that the middleware extended', async () => {
    const seen: unknown[] = [];
    const inner = streamHandler({
      ...silent,
      source: 'kinesis',
      parse: String,
      async handle(_, { lambdaContext, remaining, signal }) {
        seen.push(Reflect.get(lambdaContext, 'tenant'), remaining() > 0, signal.aborted);
      },
    });
    const handler = middy(inner).before(({ context: lambdaContext }) => {
      Reflect.set(lambdaContext, 'tenant', 'shop');
    });

    expect(await handler(kinesisEvent('A1'), contextWithTimeLeft(60_000))).toEqual({
      batchItemFailures: [],
    });
    expect(seen).toEqual(['shop', true, false]);
  });

  it('passes the error for an invalid event to the error middleware', async () => {
    const codes: unknown[] = [];
    const handler = middy(streamHandler(settings.kafka)).onError(({ error }) => {
      codes.push(error && Reflect.get(error, 'code'));
    });

    await expect(handler({} as never, contextWithTimeLeft(60_000))).rejects.toThrowError(
      '"records" of a Kafka event must be an object',
    );

    expect(codes).toEqual(['event-invalid']);
  });
});
