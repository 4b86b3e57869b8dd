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
import { getErrorName } from '../../../aws/errors.ts';
import { fatal } from '../../../core/failures/failure.ts';

export interface StreamShard {
  readonly id: string;
  /** The shard that must be read to its end before this one. */
  readonly parent: string | undefined;
}

export interface StreamPage {
  readonly records: readonly DynamoDBRecord[];
  /** The iterator for the next page, or `undefined` at the end of a closed shard. */
  readonly next: string | undefined;
}

/** Reads the stream of a table as an event source mapping does, for `lanekeeper dev`. */
export class StreamSource {
  readonly #dynamo: DynamoDBClient;
  readonly #streams: DynamoDBStreamsClient;
  readonly #table: string;
  #streamArn: string | undefined;

  constructor(endpoint: string, table: string) {
    this.#dynamo = new DynamoDBClient(createClientConfig({ endpoint }));
    this.#streams = new DynamoDBStreamsClient(createClientConfig({ endpoint }));
    this.#table = table;
  }

  /** Throws if the stream no longer exists. The next call then uses the table's new stream. */
  async listShards(): Promise<readonly StreamShard[]> {
    const StreamArn = await this.#resolveStreamArn();
    const shards: StreamShard[] = [];
    let ExclusiveStartShardId: string | undefined;
    try {
      do {
        const command = new DescribeStreamCommand({ StreamArn, ExclusiveStartShardId });
        const { StreamDescription: page = {} } = await this.#streams.send(command);
        for (const { ShardId = '', ParentShardId } of page.Shards ?? [])
          shards.push({ id: ShardId, parent: ParentShardId });
        ExclusiveStartShardId = page.LastEvaluatedShardId;
      } while (ExclusiveStartShardId !== undefined);
      return shards;
    } catch (error) {
      if (getErrorName(error) === 'ResourceNotFoundException') this.#streamArn = undefined;
      throw error;
    }
  }

  /** The iterator starts after the given sequence number, or else at the oldest record of the shard. */
  async getIterator(shardId: string, sequenceNumber?: string): Promise<string | undefined> {
    const command = new GetShardIteratorCommand({
      StreamArn: await this.#resolveStreamArn(),
      ShardId: shardId,
      ShardIteratorType: sequenceNumber === undefined ? 'TRIM_HORIZON' : 'AFTER_SEQUENCE_NUMBER',
      SequenceNumber: sequenceNumber,
    });
    return (await this.#streams.send(command)).ShardIterator;
  }

  /** Reads up to 100 records. An iterator expires after 15 minutes. */
  async read(iterator: string): Promise<StreamPage | 'expired'> {
    try {
      const command = new GetRecordsCommand({ ShardIterator: iterator, Limit: 100 });
      const { Records = [], NextShardIterator: next } = await this.#streams.send(command);
      const streamArn = await this.#resolveStreamArn();
      return { records: Records.map((record) => toLambdaRecord(record, streamArn)), next };
    } catch (error) {
      if (getErrorName(error) === 'ExpiredIteratorException') return 'expired';
      throw error;
    }
  }

  close(): void {
    this.#dynamo.destroy();
    this.#streams.destroy();
  }

  async #resolveStreamArn(): Promise<string> {
    if (this.#streamArn !== undefined) return this.#streamArn;
    const { Table } = await this.#dynamo.send(new DescribeTableCommand({ TableName: this.#table }));
    if (Table?.LatestStreamArn === undefined) {
      const message = `table "${this.#table}" has no stream. Enable it with NEW_AND_OLD_IMAGES`;
      throw fatal('stream-off', message);
    }
    this.#streamArn = Table.LatestStreamArn;
    return this.#streamArn;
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
