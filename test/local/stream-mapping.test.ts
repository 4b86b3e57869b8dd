import type { DynamoDBRecord, DynamoDBStreamEvent } from 'aws-lambda';
import { describe, expect, it, vi } from 'vitest';
import type { Duration } from '../../lib/core/time.ts';
import { addDuration, hours, milliseconds, minutes, seconds } from '../../lib/core/time.ts';
import {
  StreamMapping,
  type StreamMappingSettings,
} from '../../lib/local/compute/stream-mapping.ts';
import { ChangeStream } from '../../lib/local/dynamodb/change-stream.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';
import { flushPromises } from '../support/sqs-events.ts';
import { advanceClock } from './clocks.ts';

type Respond = (names: readonly string[], event: DynamoDBStreamEvent) => unknown;

/** Creates a table with a stream. Rows are named by their sort keys, and `calls` records the delivered batches. */
function createTable(shardCount = 1) {
  const clock = new VirtualClock(testTime(0));
  const stream = new ChangeStream('jobs', clock, shardCount);
  const store = new MemoryStore({ jobs: { stream } });
  const calls: { readonly time: number; readonly names: readonly string[] }[] = [];
  return {
    clock,
    stream,
    store,
    calls,
    async put(...names: readonly string[]) {
      for (const sk of names)
        await store.commit([
          {
            kind: 'put',
            table: 'jobs',
            key: { pk: 'a', sk },
            fields: { n: calls.length },
            when: [],
          },
        ]);
    },
    /** Starts a mapping. By default, its function reports success. */
    startMapping: (
      respond: Respond = () => undefined,
      settings: Partial<StreamMappingSettings> = {},
    ) =>
      new StreamMapping({
        stream,
        clock,
        lambda: {
          async invoke(event) {
            const names = event.Records.map(getRowName);
            calls.push({ time: clock.now() - testTime(0), names });
            return respond(names, event);
          },
        },
        ...settings,
      }),
    names: () => calls.map(({ names }) => names),
  };
}

const getRowName = ({ dynamodb }: DynamoDBRecord): string => dynamodb?.Keys?.['sk']?.S ?? '';

/** Builds a partial batch response that reports the named records as failed. */
const failRecords = ({ Records }: DynamoDBStreamEvent, ...names: readonly string[]) => ({
  batchItemFailures: Records.filter((record) => names.includes(getRowName(record))).map(
    ({ dynamodb }) => ({ itemIdentifier: dynamodb?.SequenceNumber }),
  ),
});

const createNames = (count: number) => Array.from({ length: count }, (_, i) => String(i));

describe('the event source mapping of a stream', () => {
  it('starts with the oldest record, even if that is older than the mapping', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', '2');

    const mapping = startMapping();
    await advanceClock(clock, seconds(1));

    expect(names()).toEqual([['1', '2']]);
    expect(mapping.isIdle()).toBe(true);
  });

  it('delivers at most 100 records per batch, in order', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put(...createNames(230));

    startMapping();
    await advanceClock(clock, seconds(5));

    expect(names().map(({ length }) => length)).toEqual([100, 100, 30]);
    expect(names().flat()).toEqual(createNames(230));
  });

  it('limits a batch to 6 MB, but delivers at least one record', async () => {
    const clock = new VirtualClock(testTime(0));
    const stream = new ChangeStream('jobs', clock, 1);
    const text = 'x'.repeat(4 * 1024 * 1024);
    for (const n of [1, 2])
      stream.append({ key: { pk: 'a' }, oldRow: undefined, newRow: { n, text } });
    stream.append({
      key: { pk: 'a' },
      oldRow: undefined,
      newRow: { text: text + text },
    });
    const sizes: number[] = [];

    const lambda = {
      async invoke({ Records }: DynamoDBStreamEvent) {
        sizes.push(Records.length);
      },
    };
    new StreamMapping({ stream, clock, lambda });
    await advanceClock(clock, seconds(5));

    expect(sizes).toEqual([1, 1, 1]);
  });

  it('processes the batches of a shard one at a time, and shards in parallel', async () => {
    const { clock, stream, calls, startMapping } = createTable(2);
    const keys = createNames(500);
    for (const pk of keys) stream.append({ key: { pk, sk: pk }, oldRow: undefined, newRow: {} });
    const shardsByName = new Map(
      stream
        .shards()
        .flatMap(({ records }, index) =>
          records.map(({ record }) => [getRowName(record), `${index}`]),
        ),
    );
    const open: string[] = [];
    const seen: string[][] = [];

    startMapping(async (names) => {
      const shards = [...new Set(names.map((name) => shardsByName.get(name) ?? ''))];
      open.push(...shards);
      seen.push([...open]);
      await clock.sleep(seconds(10));
      for (const shard of shards) open.splice(open.indexOf(shard), 1);
    });
    await advanceClock(clock, minutes(5));

    const ids = stream.shards().map((_, index) => `${index}`);
    for (const together of seen) expect(new Set(together).size).toBe(together.length);
    expect(seen.map((together) => [...together].sort())).toContainEqual(ids);
    expect(calls.flatMap(({ names }) => names).sort()).toEqual([...keys].sort());
  });

  it('retries from the failed record with the lowest sequence number', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', '2', '3', '4');

    startMapping((_, event) => (names().length === 1 ? failRecords(event, '4', '2') : undefined));
    await advanceClock(clock, minutes(1));

    expect(names()).toEqual([
      ['1', '2', '3', '4'],
      ['2', '3', '4'],
    ]);
  });

  it.each<[string, Respond]>([
    ['throws', () => Promise.reject(new Error('no'))],
    ['throws undefined', () => Promise.reject(undefined)],
    [
      'reports an unknown sequence number',
      () => ({ batchItemFailures: [{ itemIdentifier: '7' }] }),
    ],
    ['reports an empty sequence number', () => ({ batchItemFailures: [{ itemIdentifier: '' }] })],
    ['uses a wrong field name', () => ({ batchItemFailures: [{ id: '1' }] })],
  ])('retries the entire batch when the function %s', async (_, respond) => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', '2');

    startMapping((...args) => (names().length === 1 ? respond(...args) : undefined));
    await advanceClock(clock, minutes(1));

    expect(names()).toEqual([
      ['1', '2'],
      ['1', '2'],
    ]);
  });

  it('gives up a batch after two retries, and goes on with the records that came since', async () => {
    const { clock, put, calls, startMapping } = createTable();
    await put('1');

    const mapping = startMapping((names) =>
      names.includes('1') ? Promise.reject(new Error('no')) : undefined,
    );
    await advanceClock(clock, seconds(1));
    await put('2');
    await advanceClock(clock, hours(2));

    expect(calls).toEqual([
      { time: 250, names: ['1'] },
      { time: 2_250, names: ['1'] },
      { time: 6_250, names: ['1'] },
      { time: 6_500, names: ['2'] },
    ]);
    expect(mapping.isIdle()).toBe(true);
  });

  it('does not wait between the full batches of a backlog', async () => {
    const { clock, put, calls, startMapping } = createTable();
    await put(...Array.from({ length: 301 }, (_, i) => String(i)));

    startMapping();
    await advanceClock(clock, seconds(1));

    expect(calls.map(({ time }) => time)).toEqual([250, 250, 250, 500]);
  });

  it('resets the delay after a success', async () => {
    const { clock, put, calls, startMapping } = createTable();
    await put('1');

    startMapping(() => (calls.length === 3 ? undefined : Promise.reject(new Error('no'))));
    await advanceClock(clock, minutes(1));
    await put('2');
    await advanceClock(clock, seconds(4));

    const times = calls.slice(3).map((call) => call.time - seconds(60));
    expect(times).toEqual([milliseconds(250), milliseconds(2_250)]);
  });

  it('skips records that its filter excludes, and does not invoke the function for an empty batch', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', 'x', '2', 'x2');

    const mapping = startMapping(undefined, {
      filter: (record) => !getRowName(record).startsWith('x'),
    });
    await advanceClock(clock, seconds(1));
    await put('x3');
    await advanceClock(clock, seconds(1));

    expect(names()).toEqual([['1', '2']]);
    expect(mapping.isIdle()).toBe(true);
  });

  it('retries from the right record when earlier ones were filtered out', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('x1', '1', 'x2', '2', '3');

    startMapping((_, event) => (names().length === 1 ? failRecords(event, '2') : undefined), {
      filter: (record) => !getRowName(record).startsWith('x'),
    });
    await advanceClock(clock, minutes(1));

    expect(names()).toEqual([
      ['1', '2', '3'],
      ['2', '3'],
    ]);
  });

  it('loses and counts records that stay unread for more than 24 hours', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', '2');
    const mapping = startMapping();
    mapping.pause(addDuration(clock.now(), hours(25)));

    await advanceClock(clock, hours(2));
    await put('3');
    await advanceClock(clock, hours(24));

    expect(names()).toEqual([['3']]);
    expect(mapping.expiredRecords).toBe(2);
    expect(mapping.isIdle()).toBe(true);
  });

  it('does not retry a record that has expired in the meantime', async () => {
    const { clock, put, calls, startMapping } = createTable();
    await put('1');
    await advanceClock(clock, hours(1));
    await put('2');
    await advanceClock(clock, milliseconds(hours(23) - 1_000));

    const mapping = startMapping(() => Promise.reject(new Error('no')));
    await advanceClock(clock, minutes(1));

    expect(calls.map(({ names }) => names)).toEqual([['1', '2'], ['2'], ['2']]);
    expect(mapping.expiredRecords).toBe(1);
  });

  it('is not idle while the function processes records that have expired', async () => {
    const { clock, stream, put, startMapping } = createTable();
    await put('1');
    const mapping = startMapping(() => clock.sleep(hours(26)));
    await advanceClock(clock, hours(25));

    stream.trim();
    expect(mapping.isIdle()).toBe(false);

    await advanceClock(clock, hours(2));
    expect(mapping.isIdle()).toBe(true);
  });

  it('continues with the oldest remaining record when a running batch expires', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1', '2');

    const mapping = startMapping(async (_, event) => {
      if (names().length > 1) return undefined;
      await clock.sleep(hours(25));
      return failRecords(event, '2');
    });
    await advanceClock(clock, hours(2));
    await put('3');
    await advanceClock(clock, hours(24));

    expect(names()).toEqual([['1', '2'], ['3']]);
    expect(mapping.expiredRecords).toBe(1);
  });

  it('keeps its own position when several mappings read one stream', async () => {
    const { clock, put, startMapping } = createTable();
    const seen: string[][] = [[], []];
    await put('1', '2');

    const mappings = seen.map((received) => startMapping((names) => void received.push(...names)));
    await advanceClock(clock, seconds(1));

    expect(seen).toEqual([
      ['1', '2'],
      ['1', '2'],
    ]);
    expect(mappings.map((mapping) => mapping.isIdle())).toEqual([true, true]);
  });

  it.each<[string, readonly Duration[]]>([
    ['an outage', [minutes(5)]],
    ['a longer outage followed by a shorter one', [minutes(5), minutes(1)]],
    ['a shorter outage followed by a longer one', [minutes(1), minutes(5)]],
  ])('reads nothing during %s, and resumes afterwards', async (_, durations) => {
    const { clock, put, calls, startMapping } = createTable();
    const mapping = startMapping();
    await put('1');

    for (const length of durations) mapping.pause(addDuration(clock.now(), length));
    await advanceClock(clock, minutes(4));
    expect(calls).toEqual([]);
    expect(mapping.isIdle()).toBe(false);

    await advanceClock(clock, minutes(2));
    expect(calls).toEqual([{ time: minutes(5) + milliseconds(250), names: ['1'] }]);
  });

  it('keeps its retry delay across an outage', async () => {
    const { clock, put, calls, startMapping } = createTable();
    await put('1');
    const mapping = startMapping(() => Promise.reject(new Error('no')));
    await advanceClock(clock, seconds(3));
    expect(calls.map((call) => call.time)).toEqual([250, 2_250]);

    mapping.pause(testTime(60_000));
    await advanceClock(clock, minutes(2));

    expect(calls[2]?.time).toBe(64_000);
  });

  it('sets no alarm when there is nothing to do', async () => {
    const { clock, put, startMapping } = createTable();
    startMapping();
    await put('1');
    await advanceClock(clock, seconds(1));

    expect(clock.next()).toBeUndefined();
  });

  it('is not idle while a record waits or a function runs', async () => {
    const { clock, put, startMapping } = createTable();
    let end = (): void => {};
    const mapping = startMapping(
      () =>
        new Promise<void>((resolve) => {
          end = resolve;
        }),
    );
    expect(mapping.isIdle()).toBe(true);

    await put('1');
    expect(mapping.isIdle()).toBe(false);

    await advanceClock(clock, seconds(1));
    expect(mapping.isIdle()).toBe(false);

    end();
    await flushPromises();
    expect(mapping.isIdle()).toBe(true);
  });

  it('delivers nothing after it is stopped', async () => {
    const { clock, put, calls, startMapping } = createTable();
    const mapping = startMapping();
    await put('1');

    mapping.stop();
    await put('2');
    await advanceClock(clock, minutes(1));

    expect(calls).toEqual([]);
    expect(clock.next()).toBeUndefined();
  });

  it('redelivers the original record even if the function changed its copy', async () => {
    const { clock, put, startMapping, names } = createTable();
    await put('1');

    startMapping((_, event) => {
      const [record] = event.Records;
      if (record?.dynamodb) delete record.dynamodb.Keys;
      return names().length === 1 ? Promise.reject(new Error('no')) : undefined;
    });
    await advanceClock(clock, minutes(1));

    expect(names()).toEqual([['1'], ['1']]);
  });

  it('reads the remaining records of a disabled stream', async () => {
    const { clock, stream, put, startMapping, names } = createTable();
    await put('1');

    vi.spyOn(stream, 'append').mockImplementation(() => {});
    await put('2');
    startMapping();
    await advanceClock(clock, seconds(1));

    expect(names()).toEqual([['1']]);
  });
});
