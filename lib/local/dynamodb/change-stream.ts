import { isDeepStrictEqual } from 'node:util';
import type { DynamoDBRecord } from 'aws-lambda';
import { sha256 } from '../../core/ids.ts';
import { countLeading } from '../../core/lists.ts';
import type { Clock } from '../../core/ports/clock.ts';
import type { Row } from '../../core/ports/store.ts';
import type { PrimaryKey } from '../../core/ports/table.ts';
import { days, formatIsoTime, type Instant, subtractDuration } from '../../core/time.ts';
import { marshall } from '../../core/values/dynamodb-json.ts';

export interface RowChange {
  readonly key: PrimaryKey;
  readonly oldRow: Row | undefined;
  readonly newRow: Row | undefined;
  readonly isTtlDeletion?: boolean;
}

const retention = days(1);

/** DynamoDB marks the records of TTL deletions with this identity. */
const serviceIdentity = { type: 'Service', principalId: 'dynamodb.amazonaws.com' } as const;

/**
 * A DynamoDB stream with new and old images. It keeps each change for 24 hours, in order per partition key. Unlike on
 * AWS, its shards never split.
 */
export class ChangeStream {
  /** Contains the creation time, so a table's next stream has a different ARN. */
  readonly arn: string;
  readonly #clock: Clock;
  readonly #shards: readonly Shard[];
  readonly #listeners = new Set<() => void>();
  #lastSequence = 0;

  constructor(table: string, clock: Clock, shardCount = 2) {
    const label = formatIsoTime(clock.now()).replace('Z', '');
    this.arn = `arn:aws:dynamodb:local:000000000000:table/${table}/stream/${label}`;
    this.#clock = clock;
    this.#shards = Array.from({ length: shardCount }, () => new Shard());
  }

  /** Adds a record. As on DynamoDB, a write that changes nothing adds none. */
  append(change: RowChange): void {
    if (isDeepStrictEqual(change.newRow, change.oldRow)) return;
    const sequence = ++this.#lastSequence;
    const time = this.#clock.now();
    const shard = this.#shards[hashPartitionKey(change.key['pk']) % this.#shards.length];
    shard?.append(time, () => this.#buildRecord(change, sequence, time));
    for (const listener of this.#listeners) listener();
  }

  /** Calls the listener after each new record. Returns a function that unsubscribes it. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  shards(): readonly Shard[] {
    return this.#shards;
  }

  /** Removes the records that are older than 24 hours. */
  trim(): void {
    for (const shard of this.#shards) shard.trim(subtractDuration(this.#clock.now(), retention));
  }

  #buildRecord(change: RowChange, sequence: number, time: Instant): DynamoDBRecord {
    const images = {
      ...(change.newRow && { NewImage: marshall(change.newRow) }),
      ...(change.oldRow && { OldImage: marshall(change.oldRow) }),
    };
    return {
      eventID: sha256(`${this.arn} ${sequence}`).slice(0, 32),
      eventName: getEventName(change),
      eventVersion: '1.1',
      eventSource: 'aws:dynamodb',
      awsRegion: 'local',
      eventSourceARN: this.arn,
      dynamodb: {
        ApproximateCreationDateTime: Math.floor(time / 1_000),
        Keys: marshall({ ...change.key }),
        ...images,
        SequenceNumber: `1${String(sequence).padStart(20, '0')}`,
        SizeBytes: JSON.stringify(images).length,
        StreamViewType: 'NEW_AND_OLD_IMAGES',
      },
      ...(change.isTtlDeletion && { userIdentity: serviceIdentity }),
    };
  }
}

function hashPartitionKey(value: unknown): number {
  return Number.parseInt(sha256(String(value)).slice(0, 8), 16);
}

function getEventName({ oldRow, newRow }: RowChange): 'INSERT' | 'MODIFY' | 'REMOVE' {
  if (newRow === undefined) return 'REMOVE';
  return oldRow === undefined ? 'INSERT' : 'MODIFY';
}

export interface ShardEntry {
  /** Counts the records of a shard from 0. */
  readonly position: number;
  readonly time: Instant;
  readonly record: DynamoDBRecord;
}

/** An ordered part of a stream. Each reader keeps its own position in it. */
export class Shard {
  /** May begin with records that have expired. */
  readonly records: ShardEntry[] = [];
  /** All records before this position have expired. */
  trimHorizon = 0;
  #nextPosition = 0;

  append(time: Instant, buildRecord: () => DynamoDBRecord): void {
    this.records.push({
      position: this.#nextPosition++,
      time,
      // Building on demand saves memory, and gives each reader its own copy.
      get record() {
        return buildRecord();
      },
    });
  }

  read(position: number, limit: number): readonly ShardEntry[] {
    const start = Math.max(
      0,
      Math.max(position, this.trimHorizon) - (this.records[0]?.position ?? 0),
    );
    // The spread builds each record once.
    return this.records.slice(start, start + limit).map((entry) => ({ ...entry }));
  }

  hasRecordsFrom(position: number): boolean {
    return (this.records.at(-1)?.position ?? -1) >= Math.max(position, this.trimHorizon);
  }

  trim(cutoff: Instant): void {
    const expiredCount = countLeading(this.records, ({ time }) => time < cutoff);
    const lastExpired = this.records[expiredCount - 1];
    if (lastExpired === undefined) return;
    this.trimHorizon = lastExpired.position + 1;
    // Removing records moves all the others, so it waits until half of them have expired.
    if (expiredCount >= this.records.length / 2) this.records.splice(0, expiredCount);
  }
}
