import type { DynamoDBRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../../lib/core/invocation/system-clock.ts';
import type { Clock } from '../../../../lib/core/ports/clock.ts';
import { pollStream, type StreamPoller } from '../../../../lib/tools/dev/emulator/stream-poller.ts';
import type { StreamPage, StreamShard } from '../../../../lib/tools/dev/emulator/stream-source.ts';
import type { DevEvent } from '../../../../lib/tools/dev/events.ts';
import { waitUntil } from '../project.ts';

/** Each sleep lasts one turn of the event loop, so that no test waits for the poller's intervals. */
function createInstantClock(): Clock & { sleepCount: number } {
  const clock = {
    ...systemClock,
    sleepCount: 0,
    async sleep() {
      clock.sleepCount += 1;
      await new Promise((resolve) => setImmediate(resolve));
    },
  };
  return clock;
}

const createError = (name: string): Error => Object.assign(new Error(name), { name });

/** Each shard is a list of sequence numbers. Its records before `first` are trimmed. */
class FakeStream {
  readonly shards = new Map<
    string,
    { parent?: string; records: number[]; first: number; closed: boolean }
  >();
  /** The next reads throw or return these instead of records. */
  readonly readFaults: (Error | 'expired')[] = [];
  readonly iteratorRequests: string[] = [];

  addShard(
    id: string,
    records: number[],
    options: { parent?: string; closed?: boolean } = {},
  ): void {
    this.shards.set(id, { records, first: 0, closed: true, ...options });
  }

  readonly source: StreamPoller['source'] = {
    listShards: async (): Promise<readonly StreamShard[]> =>
      [...this.shards].map(([id, { parent }]) => ({ id, parent })),
    getIterator: async (id, after) => {
      this.iteratorRequests.push(`${id} ${after ?? 'horizon'}`);
      const shard = this.#getShard(id);
      if (after !== undefined && Number(after) < shard.first - 1)
        throw createError('TrimmedDataAccessException');
      return `${id} ${after === undefined ? shard.first : Number(after) + 1}`;
    },
    read: async (iterator): Promise<StreamPage | 'expired'> => {
      const fault = this.readFaults.shift();
      if (fault === 'expired') return fault;
      if (fault !== undefined) throw fault;
      const [id = '', from = ''] = iterator.split(' ');
      const { records, closed, first } = this.#getShard(id);
      if (Number(from) < first) throw createError('TrimmedDataAccessException');
      const page = records.filter((n) => n >= Number(from)).slice(0, 2);
      const last = page.at(-1) ?? Number(from) - 1;
      const isEnd = closed && (records.at(-1) ?? -1) <= last;
      return { records: page.map(createRecord), next: isEnd ? undefined : `${id} ${last + 1}` };
    },
    close: () => {},
  };

  #getShard(id: string) {
    const shard = this.shards.get(id);
    if (shard === undefined) throw createError('ResourceNotFoundException');
    return shard;
  }
}

const createRecord = (n: number): DynamoDBRecord => ({ dynamodb: { SequenceNumber: String(n) } });

function startPoller(
  stream: FakeStream,
  handle: (positions: readonly string[]) => unknown = () => undefined,
) {
  const delivered: string[] = [];
  const events: DevEvent[] = [];
  const clock = createInstantClock();
  const invoke: StreamPoller['invoke'] = async ({ Records }) => {
    const positions = Records.map(({ dynamodb }) => dynamodb?.SequenceNumber ?? '');
    const response = await handle(positions);
    delivered.push(...positions);
    return response;
  };
  const { source } = stream;
  const emit = (event: DevEvent) => void events.push(event);
  const shutdown = new AbortController();
  const { signal } = shutdown;
  const polling = pollStream({
    name: 'relay',
    source,
    invoke,
    clock,
    signal,
    filter: () => true,
    emit,
  });
  const stop = () => {
    shutdown.abort();
    return polling;
  };
  return { delivered, events, clock, [Symbol.asyncDispose]: stop };
}

describe('a stream poller', () => {
  it('reads each parent shard to its end before its child', async () => {
    const stream = new FakeStream();
    stream.addShard('c', [5], { parent: 'b' });
    stream.addShard('b', [4], { parent: 'a' });
    stream.addShard('a', [1, 2, 3]);
    let failuresLeft = 3;

    await using poller = startPoller(stream, ([first]) => {
      if (first === '3' && failuresLeft-- > 0) throw new Error('not yet');
    });

    await waitUntil(() => poller.delivered.length >= 5);
    expect(poller.delivered).toEqual(['1', '2', '3', '4', '5']);
  });

  it('finishes the current batch of a trimmed parent before it reads the child', async () => {
    const stream = new FakeStream();
    stream.addShard('a', [1, 2, 3], { closed: true });
    stream.addShard('b', [4], { parent: 'a' });
    const order: string[] = [];
    let open = (): void => {};
    const gate = new Promise<void>((resolve) => {
      open = resolve;
    });

    await using poller = startPoller(stream, async (positions) => {
      if (positions[0] === '1') {
        stream.shards.delete('a');
        await gate;
      }
      order.push(...positions);
    });
    const { sleepCount } = poller.clock;
    await waitUntil(() => poller.clock.sleepCount > sleepCount + 20);
    open();

    await waitUntil(() => order.includes('4'));
    expect(order).toEqual(['1', '2', '4']);
  });

  it('reports trimmed records, and continues at the oldest one that is left', async () => {
    const stream = new FakeStream();
    stream.addShard('a', [0, 1, 2, 3, 4, 5], { closed: false });

    await using poller = startPoller(stream, ([first]) => {
      const shard = stream.shards.get('a');
      if (first === '0' && shard !== undefined) {
        shard.records.splice(0, 4);
        shard.first = 4;
      }
    });

    await waitUntil(() => poller.delivered.includes('5'));
    expect(poller.delivered).toEqual(['0', '1', '4', '5']);
    expect(poller.events).toContainEqual({
      kind: 'source-failed',
      name: 'relay',
      reason: expect.stringContaining('TrimmedDataAccessException'),
    });
  });

  it('stops reading a deleted shard, and reads a new one with the same id from its start', async () => {
    const stream = new FakeStream();
    stream.addShard('a', [0, 1], { closed: false });
    await using poller = startPoller(stream);
    await waitUntil(() => poller.delivered.length === 2);

    stream.shards.delete('a');
    await waitUntil(() =>
      poller.events.some(
        (event) => event.kind === 'source-failed' && /NotFound/.test(event.reason),
      ),
    );
    const eventCount = poller.events.length;
    stream.addShard('a', [0, 1, 2], { closed: false });

    await waitUntil(() => poller.delivered.length >= 5);
    expect(poller.delivered).toEqual(['0', '1', '0', '1', '2']);
    expect(poller.events.slice(eventCount).filter(({ kind }) => kind === 'source-failed')).toEqual(
      [],
    );
  });

  it('replaces an expired iterator without repeating records', async () => {
    const stream = new FakeStream();
    stream.addShard('a', [0, 1, 2], { closed: false });
    stream.readFaults.push('expired');
    await using poller = startPoller(stream, ([first]) => {
      if (first === '0') stream.readFaults.push('expired', 'expired');
    });

    await waitUntil(() => poller.delivered.length === 3);
    expect(poller.delivered).toEqual(['0', '1', '2']);
    expect(stream.iteratorRequests).toEqual(['a horizon', 'a horizon', 'a 1', 'a 1']);
  });
});
