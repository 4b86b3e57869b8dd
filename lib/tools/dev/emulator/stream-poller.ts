import type { DynamoDBRecord, DynamoDBStreamEvent } from 'aws-lambda';
import { getErrorName } from '../../../aws/errors.ts';
import type { Clock } from '../../../core/ports/clock.ts';
import { milliseconds, min, multiply, seconds } from '../../../core/time.ts';
import { findCheckpoint } from '../../../local/compute/stream-mapping.ts';
import { formatError } from '../../operations/format.ts';
import type { DevEvent } from '../events.ts';
import type { StreamShard, StreamSource } from './stream-source.ts';

export interface StreamPoller {
  readonly source: Pick<StreamSource, 'listShards' | 'getIterator' | 'read' | 'close'>;
  /** The function's name. */
  readonly name: string;
  invoke(event: DynamoDBStreamEvent): Promise<unknown>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Only matching records reach the function. */
  readonly filter: (record: DynamoDBRecord) => boolean;
  emit(event: DevEvent): void;
}

/** Where to continue in a shard. An empty cursor starts at the oldest record. */
interface Cursor {
  readonly lastSequenceNumber?: string | undefined;
  readonly iterator?: string;
}

type ShardState = Cursor | 'finished' | 'deleted';

const pollInterval = milliseconds(250);
const shardDiscoveryInterval = seconds(5);
const delayAfterError = seconds(1);
const maxRetryDelay = seconds(30);

/**
 * Does the work of a DynamoDB Streams event source mapping with partial batch responses.
 *
 * It reads each shard from its oldest record, one batch at a time, and parent shards before their children.
 * It retries a failed batch from its checkpoint without limit.
 * It resolves when the signal has fired and the running invocations have ended.
 */
export async function pollStream(poller: StreamPoller): Promise<void> {
  const { source, clock, signal } = poller;
  const readers = new Map<string, Promise<void>>();
  const finishedShards = new Set<string>();
  while (!signal.aborted) {
    await startReaders().catch((error) => reportAndWait(poller, error));
    await clock.sleep(shardDiscoveryInterval, signal);
  }
  await Promise.all(readers.values());
  source.close();

  async function startReaders(): Promise<void> {
    const shards = await source.listShards();
    for (const { id, parent } of shards)
      if (!readers.has(id) && isParentFinished(parent, shards)) readers.set(id, readShard(id));
  }

  function isParentFinished(parent: string | undefined, shards: readonly StreamShard[]): boolean {
    if (parent === undefined || finishedShards.has(parent)) return true;
    // A parent that is no longer listed was trimmed, but its reader may still be delivering records.
    return !readers.has(parent) && !shards.some(({ id }) => id === parent);
  }

  async function readShard(id: string): Promise<void> {
    let state: ShardState = {};
    while (typeof state === 'object' && !signal.aborted) {
      const cursor: Cursor = state;
      state = await readPage(poller, id, cursor).catch((error) => recover(poller, cursor, error));
    }
    if (state === 'finished') finishedShards.add(id);
    // If the id appears again, it belongs to a new stream and needs a new reader.
    if (state === 'deleted') readers.delete(id);
  }
}

/** Reads one page of a shard, delivers its records, and returns where to continue. */
async function readPage(poller: StreamPoller, shard: string, cursor: Cursor): Promise<ShardState> {
  const { source, clock, signal } = poller;
  const { lastSequenceNumber } = cursor;
  const iterator = cursor.iterator ?? (await source.getIterator(shard, lastSequenceNumber));
  if (iterator === undefined) throw new Error(`DynamoDB returned no iterator for shard ${shard}`);

  const page = await source.read(iterator);
  if (page === 'expired' || !(await deliver(poller, page.records))) return { lastSequenceNumber };
  if (page.next === undefined) return 'finished';
  const newest = page.records.at(-1)?.dynamodb?.SequenceNumber;
  if (newest === undefined) await clock.sleep(pollInterval, signal);
  return { lastSequenceNumber: newest ?? lastSequenceNumber, iterator: page.next };
}

/** Invokes the function until all records have succeeded. Returns false if the poller is stopped first. */
async function deliver(poller: StreamPoller, records: readonly DynamoDBRecord[]): Promise<boolean> {
  const { filter, clock, signal } = poller;
  let remaining = records.filter(filter);
  let failures = 0;
  while (remaining.length > 0 && !signal.aborted) {
    const checkpoint = await invoke(poller, remaining);
    if (checkpoint === undefined) return true;
    // Progress resets the backoff.
    failures = checkpoint > 0 ? 1 : failures + 1;
    remaining = remaining.slice(checkpoint);
    await clock.sleep(min(maxRetryDelay, multiply(pollInterval, 2 ** failures)), signal);
  }
  return remaining.length === 0;
}

/** Returns the index of the first record that failed, if any. */
async function invoke(poller: StreamPoller, records: readonly DynamoDBRecord[]) {
  const { name, emit } = poller;
  try {
    const response = await poller.invoke({ Records: [...records] });
    return findCheckpoint(response, records);
  } catch (error) {
    emit({ kind: 'invocation-failed', name, reason: formatError(error) });
    return 0;
  }
}

/** Decides where to continue after a shard could not be read. */
async function recover(poller: StreamPoller, cursor: Cursor, error: unknown): Promise<ShardState> {
  await reportAndWait(poller, error);
  const { lastSequenceNumber } = cursor;
  const name = getErrorName(error);
  if (name === 'ResourceNotFoundException') return 'deleted';
  // Trimmed records are lost, so reading continues at the oldest record that is left.
  return name === 'TrimmedDataAccessException' ? {} : { lastSequenceNumber };
}

async function reportAndWait({ name, clock, signal, emit }: StreamPoller, error: unknown) {
  if (!signal.aborted) emit({ kind: 'source-failed', name, reason: formatError(error) });
  await clock.sleep(delayAfterError, signal);
}
