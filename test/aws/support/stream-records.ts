import { setTimeout as sleep } from 'node:timers/promises';
import type { DynamoDBRecord } from 'aws-lambda';
import type { StreamSource } from '../../../lib/tools/dev/emulator/stream-source.ts';

/** An open shard has no end, so reading stops after this many empty pages in a row. */
const maxEmptyPages = 5;

/** Reads all records of a stream, shard by shard. */
export async function readAllRecords(source: StreamSource): Promise<DynamoDBRecord[]> {
  const records: DynamoDBRecord[] = [];
  for (const id of await source.listShards())
    for await (const record of readShard(source, id)) records.push(record);
  return records;
}

async function* readShard(source: StreamSource, shardId: string) {
  let iterator = await source.getIterator(shardId);
  let emptyPages = 0;
  while (iterator !== undefined && emptyPages < maxEmptyPages) {
    const page = await source.read(iterator);
    yield* page.records;
    emptyPages = page.records.length === 0 ? emptyPages + 1 : 0;
    if (emptyPages > 0) await sleep(50);
    iterator = page.next;
  }
}
