import * as fc from 'fast-check';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { streamHandler } from '../../../lib/index.ts';
import {
  dynamodbRecord,
  kafkaEvent,
  kafkaRecord,
  kinesisRecord,
} from '../../batch/streams/events.ts';
import { contextWithoutDeadline } from '../../support/sqs-events.ts';

/** A record's key, its distance from the previous offset, and how often it fails before it succeeds. */
interface RecordPlan {
  readonly key: string;
  readonly gap: number;
  readonly fails: number;
}

interface ShardRecord extends RecordPlan {
  readonly name: string;
  readonly shard: number;
  /** Rises in its shard, with gaps. */
  readonly offset: number;
}

const shards = fc.array(
  fc.array(
    fc.record({
      key: fc.constantFrom('A', 'B', 'C', 'N'),
      gap: fc.integer({ min: 1, max: 5 }),
      fails: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 3 })),
    }),
    { maxLength: 12 },
  ),
  { minLength: 1, maxLength: 3 },
);

const createRecords = (
  planned: readonly (readonly RecordPlan[])[],
): readonly (readonly ShardRecord[])[] =>
  planned.map((all, shard) => {
    let offset = 1_000;
    return all.map((it, i) => {
      offset += it.gap;
      return { ...it, shard, offset, name: `${it.key}${shard}-${i}` };
    });
  });

/** Creates a handler that fails as often as planned, and lists the records that succeeded. */
function createConsumer(all: readonly ShardRecord[]) {
  const left = new Map(all.map(({ name, fails }) => [name, fails]));
  const succeeded: string[] = [];
  return {
    succeeded,
    async handle(name: string) {
      const more = left.get(name) ?? 0;
      left.set(name, more - 1);
      await new Promise(setImmediate);
      if (more > 0) throw new Error('not yet');
      succeeded.push(name);
    },
  };
}

type Consumer = ReturnType<typeof createConsumer>;
type Batch = readonly ShardRecord[];
/** Invokes the handler, and returns the records that Lambda would deliver again. */
type Deliver = (batch: Batch) => Promise<Batch>;

/** For Kinesis and DynamoDB, Lambda resumes at the lowest reported sequence number, which must be in the batch. */
function resumeAtLowest(
  batch: Batch,
  numbers: readonly string[],
  failures: readonly string[],
): Batch {
  const indexes = failures.map((it) => numbers.indexOf(it));
  expect(indexes).not.toContain(-1);
  return indexes.length === 0 ? [] : batch.slice(Math.min(...indexes));
}

const observe = () => {};
const ids = (all: readonly { readonly itemIdentifier: string }[]) =>
  all.map(({ itemIdentifier }) => itemIdentifier);

function kinesis({ handle }: Consumer): Deliver {
  const handler = streamHandler({
    source: 'kinesis',
    parse: String,
    observe,
    handle: ({ body }) => handle(body),
  });
  return async (batch) => {
    const Records = batch.map(({ name, offset }) => kinesisRecord(name, offset));
    const { batchItemFailures } = await handler({ Records }, contextWithoutDeadline);
    const numbers = Records.map((it) => it.kinesis.sequenceNumber);
    return resumeAtLowest(batch, numbers, ids(batchItemFailures));
  };
}

function dynamodb({ handle }: Consumer): Deliver {
  const handler = streamHandler({
    source: 'dynamodb',
    schema: rowName,
    observe,
    handle: ({ body }) => handle(body),
  });
  return async (batch) => {
    const Records = batch.map(({ name, offset }) => dynamodbRecord(name, offset));
    const { batchItemFailures } = await handler({ Records }, contextWithoutDeadline);
    const numbers = Records.map((it) => it.dynamodb?.SequenceNumber ?? '');
    return resumeAtLowest(batch, numbers, ids(batchItemFailures));
  };
}

/** Reads the name in a row's new image. */
const rowName = v.pipe(
  v.object({ new: v.object({ name: v.string() }) }),
  v.transform((body) => body.new.name),
);

/** For Kafka, Lambda retries only the reported records, which must be in the batch. */
function kafka({ handle }: Consumer): Deliver {
  const handler = streamHandler({
    source: 'kafka',
    parse: String,
    observe,
    handle: ({ body }) => handle(body),
  });
  return async (batch) => {
    const records = batch.map(({ name, key, shard, offset }) =>
      kafkaRecord(['t', shard, offset], { key: key === 'N' ? null : key, value: name }),
    );
    const { batchItemFailures } = await handler(kafkaEvent(...records), contextWithoutDeadline);
    const listed = batchItemFailures.map(({ itemIdentifier: { partition, offset } }) =>
      batch.find((it) => `t-${it.shard}` === partition && it.offset === offset),
    );
    expect(listed).not.toContain(undefined);
    return batch.filter((it) => listed.includes(it));
  };
}

/** Delivers batches of at most `size` records until none is left. */
async function drain(partitions: readonly Batch[], size: number, deliver: Deliver): Promise<void> {
  for (const partition of partitions) {
    let rest = partition;
    for (let delivery = 0; rest.length > 0; delivery++) {
      expect(delivery).toBeLessThan(1_000);
      rest = [...(await deliver(rest.slice(0, size))), ...rest.slice(size)];
    }
  }
}

/** Keeps the first occurrence of each name. */
const unique = (names: readonly string[]) => [...new Set(names)];

describe.each([
  ['kinesis', kinesis, (all: readonly Batch[]) => all],
  ['dynamodb', dynamodb, (all: readonly Batch[]) => all],
  ['kafka', kafka, (all: readonly Batch[]) => [all.flat()]],
] as const)('a stream of %s under Lambda’s rules', (_, createDeliver, partitions) => {
  it('is processed completely, and the records of each key succeed in order', async () => {
    await fc.assert(
      fc.asyncProperty(shards, fc.integer({ min: 1, max: 8 }), async (planned, size) => {
        const all = createRecords(planned);
        const consumer = createConsumer(all.flat());

        await drain(partitions(all), size, createDeliver(consumer));

        for (const shard of all)
          for (const key of new Set(shard.map((it) => it.key))) {
            const names = shard.filter((it) => it.key === key).map(({ name }) => name);
            const succeeded = unique(consumer.succeeded).filter((name) => names.includes(name));
            expect(succeeded).toEqual(names);
          }
      }),
      { numRuns: 60 },
    );
  });
});
