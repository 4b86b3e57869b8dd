import { describe, expect, it } from 'vitest';
import { days, hours, milliseconds } from '../../lib/core/time.ts';
import { ChangeStream } from '../../lib/local/dynamodb/change-stream.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { streamContract } from '../support/contract/stream.contract.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceClock } from './clocks.ts';

/** Creates a table with a stream and a virtual clock. */
function createTable(shardCount = 2) {
  const clock = new VirtualClock(testTime(0));
  const stream = new ChangeStream('jobs', clock, shardCount);
  let current: ChangeStream | undefined = stream;
  const store = new MemoryStore({
    jobs: { stream: { append: (change) => current?.append(change) }, ttl: 'ttl' },
  });
  return {
    clock,
    stream,
    store,
    replaceStream(next: ChangeStream | undefined) {
      current = next;
    },
    put: (pk: string, n: number) =>
      store.commit([
        { kind: 'put', table: 'jobs', key: { pk, sk: 'row' }, fields: { n }, when: [] },
      ]),
  };
}

const readRecords = (stream: ChangeStream) =>
  stream.shards().flatMap(({ records }) => records.map(({ record }) => record));

streamContract('a table in memory', async () => {
  const { store, stream } = createTable();
  return {
    store,
    prefix: 'p',
    records: async (pk) =>
      readRecords(stream).filter(({ dynamodb }) => dynamodb?.Keys?.['pk']?.S === pk),
  };
});

describe('a change stream', () => {
  it('formats its records as Lambda passes them to a function', async () => {
    const { stream, put } = createTable();

    await put('a', 1);

    const image = { pk: { S: 'a' }, sk: { S: 'row' }, n: { N: '1' } };
    expect(readRecords(stream)).toEqual([
      {
        eventID: expect.stringMatching(/^[0-9a-f]{32}$/),
        eventName: 'INSERT',
        eventVersion: '1.1',
        eventSource: 'aws:dynamodb',
        awsRegion: 'local',
        eventSourceARN: stream.arn,
        dynamodb: {
          ApproximateCreationDateTime: testTime(0) / 1_000,
          Keys: { pk: { S: 'a' }, sk: { S: 'row' } },
          NewImage: image,
          SequenceNumber: expect.stringMatching(/^\d{21}$/),
          SizeBytes: expect.any(Number),
          StreamViewType: 'NEW_AND_OLD_IMAGES',
        },
      },
    ]);
  });

  it('gives its records rising sequence numbers and unique ids', async () => {
    const { stream, put } = createTable(1);
    for (let i = 0; i < 12; i++) await put('a', i);

    const numbers = readRecords(stream).map(({ dynamodb }) =>
      BigInt(dynamodb?.SequenceNumber ?? 0),
    );
    const ids = readRecords(stream).map(({ eventID }) => eventID);

    expect([...numbers].sort((a, b) => Number(a - b))).toEqual(numbers);
    expect(new Set(ids).size).toBe(12);
  });

  it('spreads keys over its shards, and keeps the records of one key in one shard', async () => {
    const { stream, put } = createTable(3);
    for (let i = 0; i < 60; i++) await put(`key-${i % 20}`, i);

    const keys = stream
      .shards()
      .map(({ records }) => new Set(records.map(({ record }) => record.dynamodb?.Keys?.['pk']?.S)));

    expect(keys.map(({ size }) => size > 0)).toEqual([true, true, true]);
    expect(keys.reduce((sum, { size }) => sum + size, 0)).toBe(20);
  });

  it('keeps a record for exactly 24 hours', async () => {
    const { clock, stream, put } = createTable(1);
    await put('a', 1);
    await advanceClock(clock, hours(1));
    await put('a', 2);

    await advanceClock(clock, hours(23));
    stream.trim();
    expect(readRecords(stream)).toHaveLength(2);

    await advanceClock(clock, milliseconds(1));
    stream.trim();
    expect(readRecords(stream)).toHaveLength(1);
    expect(stream.shards()[0]?.trimHorizon).toBe(1);
  });

  it('gets a new ARN and misses the changes in between when it is disabled and enabled again', async () => {
    const { clock, stream, replaceStream, put } = createTable(1);
    await put('a', 1);

    replaceStream(undefined);
    await put('a', 2);
    await advanceClock(clock, days(0.5));
    const next = new ChangeStream('jobs', clock, 1);
    replaceStream(next);
    await put('a', 3);

    expect(next.arn).not.toBe(stream.arn);
    expect(readRecords(stream).map(({ dynamodb }) => dynamodb?.NewImage?.['n']?.N)).toEqual(['1']);
    expect(readRecords(next).map(({ dynamodb }) => dynamodb?.NewImage?.['n']?.N)).toEqual(['3']);
  });

  it('marks only TTL deletions as made by the service', async () => {
    const { stream, store } = createTable(1);
    const expired = { kind: 'put', table: 'jobs', fields: { ttl: 100 }, when: [] } as const;
    await store.commit([{ ...expired, key: { pk: 'a', sk: 'expired' } }]);
    await store.commit([{ ...expired, key: { pk: 'a', sk: 'deleted' } }]);
    await store.commit([
      { kind: 'delete', table: 'jobs', key: { pk: 'a', sk: 'deleted' }, when: [] },
    ]);

    store.deleteExpired(100);

    const removals = readRecords(stream).filter(({ eventName }) => eventName === 'REMOVE');
    expect(
      removals.map(({ dynamodb, userIdentity }) => [dynamodb?.Keys?.['sk']?.S, userIdentity]),
    ).toEqual([
      ['deleted', undefined],
      ['expired', { type: 'Service', principalId: 'dynamodb.amazonaws.com' }],
    ]);
  });
});
