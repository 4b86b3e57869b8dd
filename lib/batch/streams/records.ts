/*
 * Converts the Lambda events of Kinesis, DynamoDB Streams and Kafka into lists of `StreamRecord`s, so that
 * `streamHandler` can process all three sources with the same code. The public types of those records are here too.
 */

import type {
  DynamoDBBatchResponse,
  DynamoDBRecord,
  DynamoDBStreamEvent,
  KinesisStreamBatchResponse,
  KinesisStreamEvent,
  KinesisStreamRecord,
  MSKEvent,
  MSKRecord,
  SelfManagedKafkaEvent,
} from 'aws-lambda';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { formatStreamRecordId } from '../../core/stored/message-ids.ts';
import type { Instant } from '../../core/time.ts';
import { canonicalJson } from '../../core/values/canonical-json.ts';
import { parseOrRound, unmarshall } from '../../core/values/dynamodb-json.ts';
import { parseNumber } from '../../core/values/dynamodb-number.ts';
import type { Schema } from '../../core/values/schema.ts';
import { type BodyParser, parseBody, validateBody } from '../parse-body.ts';
import type { Message } from '../sqs-messages.ts';
import { unpackRecords } from './aggregation.ts';

/** A record of a stream, as your handler receives it. */
export interface StreamMessage<Body, Raw, Key = string> extends Pick<Message<Body>, 'body'> {
  /** The record's id, which is unique within the stream and the same in every delivery. Use it to detect duplicates. */
  readonly id: string;
  /**
   * The record's key. Records with the same key are processed in order.
   *
   * - For Kinesis, it is the partition key.
   * - For DynamoDB, it is the item's key attributes as JSON.
   * - For Kafka, it is the record's key as text, or `undefined` if the record has no key.
   */
  readonly key: Key;
  /** The record's timestamp in the stream, in milliseconds since 1970. */
  readonly sentAt: Instant;
  /**
   * The record as Lambda delivered it. If lanekeeper has unpacked this record from an aggregated Kinesis record, it has
   * its own partition key and data instead of those of the aggregated record.
   */
  readonly record: Raw;
}

/** Maps each `source` of a `streamHandler` to the types of its Lambda event, its response, its records and its keys. */
export interface StreamTypes {
  readonly kinesis: {
    readonly event: KinesisStreamEvent;
    readonly response: KinesisStreamBatchResponse;
    readonly record: KinesisStreamRecord;
    readonly key: string;
  };
  readonly dynamodb: {
    readonly event: DynamoDBStreamEvent;
    readonly response: DynamoDBBatchResponse;
    readonly record: DynamoDBRecord;
    readonly key: string;
  };
  readonly kafka: {
    readonly event: MSKEvent | SelfManagedKafkaEvent;
    readonly response: KafkaBatchResponse;
    readonly record: MSKRecord;
    readonly key: string | undefined;
  };
}

/** The response of a `streamHandler` to a batch from Kafka. It lists the offsets of all unfinished records. */
export interface KafkaBatchResponse {
  readonly batchItemFailures: { readonly itemIdentifier: KafkaOffset }[];
}

/** Identifies a Kafka record in a handler's response. Kinesis and DynamoDB Streams use a sequence number instead. */
export interface KafkaOffset {
  /** The record's topic and partition, written as in the Lambda event, such as `orders-0`. */
  readonly partition: string;
  /** The record's offset within its partition. */
  readonly offset: number;
}

/** A record in the form that is the same for all sources. */
export interface StreamRecord<Source extends keyof StreamTypes = keyof StreamTypes> {
  readonly message: Omit<
    StreamMessage<never, StreamTypes[Source]['record'], StreamTypes[Source]['key']>,
    'body'
  >;
  /** Records with the same `orderKey` are processed in order. */
  readonly orderKey: string;
  /** The sequence number or offset with which our response tells Lambda that this record is unfinished. */
  readonly position: string | KafkaOffset;
  /** The ARN of the stream, or the servers of a self-managed Kafka cluster. */
  readonly source: string;
  /** Parses the body. We call this only when the record is processed, so that an invalid body can't fail the batch. */
  parseBody<Body>(parser: BodyParser<Body>): Promise<Body>;
}

/** The parser for each source's events. It throws the failure `event-invalid` for an event of another source. */
export const eventParsers: {
  readonly [Source in keyof StreamTypes]: (
    event: StreamTypes[Source]['event'],
  ) => readonly StreamRecord<Source>[];
} = { kinesis: parseKinesisEvent, dynamodb: parseDynamoDbEvent, kafka: parseKafkaEvent };

/**
 * A producer can pack several records into one *aggregated* Kinesis record, which we unpack here. Each inner record
 * gets its own key and id, but keeps the outer record's position, because Lambda knows only the outer record.
 */
function parseKinesisEvent(event: KinesisStreamEvent): readonly StreamRecord<'kinesis'>[] {
  return requireList(event?.Records, 'the Records of a Kinesis event').flatMap((record, index) => {
    const { kinesis } = record;
    const position = requireField(kinesis?.sequenceNumber, 'kinesis.sequenceNumber', index);
    requireField(kinesis.partitionKey, 'kinesis.partitionKey', index);
    const id = record.eventID || position;
    const unpacked = unpackRecords(kinesis.data)?.map((fields, number) =>
      parseKinesisRecord(
        { ...record, kinesis: { ...kinesis, ...fields } },
        formatStreamRecordId(id, number),
      ),
    );
    return unpacked ?? parseKinesisRecord(record, id);
  });
}

function parseKinesisRecord(record: KinesisStreamRecord, id: string): StreamRecord<'kinesis'> {
  const { partitionKey: key, sequenceNumber, approximateArrivalTimestamp, data } = record.kinesis;
  const sentAt = Math.round(approximateArrivalTimestamp * 1_000) as Instant;
  return {
    message: { id, key, sentAt, record },
    orderKey: key,
    position: sequenceNumber,
    source: record.eventSourceARN ?? '',
    parseBody: (parser) => parseBody(parser, decodeBody(data)),
  };
}

function parseDynamoDbEvent(event: DynamoDBStreamEvent): readonly StreamRecord<'dynamodb'>[] {
  return requireList(event?.Records, 'the Records of a DynamoDB Streams event').map(
    (record, index) => {
      const { dynamodb, eventID, eventSourceARN = '' } = record;
      const position = requireField(dynamodb?.SequenceNumber, 'dynamodb.SequenceNumber', index);
      const key = formatItemKey(record, index);
      const sentAt = (Number(dynamodb?.ApproximateCreationDateTime) * 1_000) as Instant;
      return {
        message: { id: eventID || position, key, sentAt, record },
        orderKey: key,
        position,
        source: eventSourceARN,
        // If the schema refuses the body, `parseOrRound` tries again after rounding any decimals that have too many
        // digits for a JavaScript number. The cast is safe, because `streamHandler` requires a schema for DynamoDB.
        parseBody: <Body>({ schema }: BodyParser<Body>) =>
          parseOrRound(readImages(record), (body) =>
            validateBody(schema as Schema<unknown, Body>, body),
          ),
      };
    },
  );
}

/** The keys keep their DynamoDB types, so the number 1 and the string "1" are different keys. */
function formatItemKey({ dynamodb }: DynamoDBRecord, index: number): string {
  const keys: unknown = dynamodb?.Keys;
  if (typeof keys === 'object' && keys !== null) return canonicalJson(keys);
  throw invalidEventFailure(
    `Records[${index}].dynamodb.Keys must be an object in an event from DynamoDB Streams, got ${typeof keys}`,
  );
}

/** Returns the item before and after the change. An image that the record doesn't have is left out. */
function readImages({ dynamodb: { Keys = {}, OldImage, NewImage } = {} }: DynamoDBRecord): object {
  // Lambda delivers each value as an object like `{ S: 'a' }`. A plain value shows that middleware has decoded it.
  const isDecoded = Object.values(Keys).some((key) => typeof key !== 'object');
  if (isDecoded) throw decodedRecordFailure();
  // We pass `parseNumber` so that every integer beyond 2^53 becomes a bigint, and a schema can rely on that type. By
  // default, such an integer inside a list or a map would stay a `number` if it can be printed exactly, as 1e21 can.
  return {
    ...(OldImage && { old: unmarshall(OldImage, parseNumber) }),
    ...(NewImage && { new: unmarshall(NewImage, parseNumber) }),
  };
}

function parseKafkaEvent(event: StreamTypes['kafka']['event']): readonly StreamRecord<'kafka'>[] {
  const partitions: unknown = event?.records;
  if (typeof partitions !== 'object' || partitions === null || Array.isArray(partitions))
    throw invalidEventFailure(
      `the field "records" of a Kafka event must be an object such as { "orders-0": [record] }, got ${typeof partitions}`,
    );
  const source = 'eventSourceArn' in event ? event.eventSourceArn : event.bootstrapServers;
  return Object.entries(partitions).flatMap(([partition, records]) =>
    requireList<MSKRecord>(records, `the records of ${partition}`).map((record) =>
      parseKafkaRecord(record, partition, source),
    ),
  );
}

function parseKafkaRecord(
  record: MSKRecord,
  partition: string,
  source: string,
): StreamRecord<'kafka'> {
  const offset = record?.offset;
  if (!Number.isSafeInteger(offset) || offset < 0)
    throw invalidEventFailure(
      `the "offset" of each Kafka record in partition ${partition} must be an integer of at least 0, got ${JSON.stringify(offset)}`,
    );
  const key = typeof record.key === 'string' ? decodeBase64(record.key) : undefined;
  const id = formatStreamRecordId(partition, offset);
  return {
    message: { id, key, sentAt: record.timestamp as Instant, record },
    // The key stays base64 here, because different binary keys can decode to the same text.
    orderKey: JSON.stringify([partition, record.key ?? null]),
    position: { partition, offset },
    source,
    parseBody: (parser) => parseKafkaValue(parser, record.value),
  };
}

/**
 * Parses a Kafka record's value. A record without a value is a *tombstone*, which marks a deletion. For a tombstone,
 * the user's `schema` gets `null`, or their `parse` function gets an empty string.
 */
function parseKafkaValue<Body>(parser: BodyParser<Body>, value: unknown): Promise<Body> {
  if (value !== null && value !== undefined) return parseBody(parser, decodeBody(value));
  return parser.schema === undefined ? parseBody(parser, '') : validateBody(parser.schema, null);
}

function requireList<T>(list: readonly T[], name: string): readonly T[] {
  if (Array.isArray(list)) return list;
  throw invalidEventFailure(`${name} must be a list, got ${typeof list}`);
}

function requireField(value: unknown, field: string, index: number): string {
  if (typeof value === 'string' && value !== '') return value;
  throw invalidEventFailure(
    `Records[${index}].${field} of the event must be a non-empty string, got ${JSON.stringify(value)}`,
  );
}

function invalidEventFailure(problem: string): Failure {
  return fatal(
    'event-invalid',
    `${problem}. Check that the setting "source" of streamHandler names the service that invokes this function. In a test, pass a complete event`,
  );
}

/** Decodes a body, which Lambda delivers as base64. Anything else means that middleware has already decoded it. */
function decodeBody(data: unknown): string {
  if (typeof data !== 'string' || /[^\w+/=-]/.test(data)) throw decodedRecordFailure();
  return decodeBase64(data);
}

function decodedRecordFailure(): Failure {
  return fatal(
    'record-decoded',
    'the record is not encoded as Lambda delivers it. Remove middleware that decodes records, such as @middy/event-normalizer, because streamHandler does that itself',
  );
}

function decodeBase64(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}
