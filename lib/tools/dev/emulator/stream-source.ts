import { DescribeTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import {
  DescribeStreamCommand,
  DynamoDBStreamsClient,
  GetRecordsCommand,
  GetShardIteratorCommand,
  type _Record as SdkRecord,
} from '@aws-sdk/client-dynamodb-streams';
import type { DynamoDBRecord } from 'aws-lambda';
import { createClientConfig } from '../../../aws/clients.ts';
import { toStreamImage } from '../../../aws/dynamodb/dynamo-format.ts';

interface StreamPage {
  readonly records: readonly DynamoDBRecord[];
  /** The iterator for the next page, or `undefined` at the end of a closed shard. */
  readonly next: string | undefined;
}

/** Reads the stream of a table as an event source mapping does, for `lanekeeper dev`. */
export class StreamSource {
  readonly #dynamo: DynamoDBClient;
  readonly #streams: DynamoDBStreamsClient;
  readonly #table: string;
  #streamArn = '';

  constructor(endpoint: string, table: string) {
    this.#dynamo = new DynamoDBClient(createClientConfig({ endpoint }));
    this.#streams = new DynamoDBStreamsClient(createClientConfig({ endpoint }));
    this.#table = table;
  }

  /** Returns the ids of the shards. It looks the stream up each time, because the table may have been created again. */
  async listShards(): Promise<readonly string[]> {
    const { Table } = await this.#dynamo.send(new DescribeTableCommand({ TableName: this.#table }));
    this.#streamArn = Table?.LatestStreamArn ?? '';
    const shards: string[] = [];
    let ExclusiveStartShardId: string | undefined;
    do {
      const command = new DescribeStreamCommand({
        StreamArn: this.#streamArn,
        ExclusiveStartShardId,
      });
      const { StreamDescription: page = {} } = await this.#streams.send(command);
      shards.push(...(page.Shards ?? []).map(({ ShardId = '' }) => ShardId));
      ExclusiveStartShardId = page.LastEvaluatedShardId;
    } while (ExclusiveStartShardId !== undefined);
    return shards;
  }

  /** The iterator starts at the oldest record of a shard from `listShards`. */
  async getIterator(ShardId: string): Promise<string | undefined> {
    const command = new GetShardIteratorCommand({
      StreamArn: this.#streamArn,
      ShardId,
      ShardIteratorType: 'TRIM_HORIZON',
    });
    return (await this.#streams.send(command)).ShardIterator;
  }

  /** Reads up to 100 records. */
  async read(iterator: string): Promise<StreamPage> {
    const command = new GetRecordsCommand({ ShardIterator: iterator, Limit: 100 });
    const { Records = [], NextShardIterator: next } = await this.#streams.send(command);
    return { records: Records.map((record) => toLambdaRecord(record, this.#streamArn)), next };
  }

  close(): void {
    this.#dynamo.destroy();
    this.#streams.destroy();
  }
}

function toLambdaRecord(record: SdkRecord, streamArn: string): DynamoDBRecord {
  const { eventID = '', eventName, dynamodb = {} } = record;
  const { Keys, NewImage, OldImage, SequenceNumber = '', SizeBytes = 0 } = dynamodb;
  const createdAt = dynamodb.ApproximateCreationDateTime?.getTime() ?? 0;
  return {
    eventID,
    ...(eventName && { eventName }),
    eventVersion: '1.1',
    eventSource: 'aws:dynamodb',
    eventSourceARN: streamArn,
    awsRegion: streamArn.split(':')[3] ?? '',
    dynamodb: {
      ...(Keys && { Keys: toStreamImage(Keys) }),
      ...(NewImage && { NewImage: toStreamImage(NewImage) }),
      ...(OldImage && { OldImage: toStreamImage(OldImage) }),
      SequenceNumber,
      SizeBytes,
      // Lambda gives this time in seconds.
      ApproximateCreationDateTime: Math.floor(createdAt / 1_000),
      StreamViewType: 'NEW_AND_OLD_IMAGES',
    },
  };
}
