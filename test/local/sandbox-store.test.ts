import { describe, expect, it } from 'vitest';
import type { RowQuery, StoreCondition, StoreWrite } from '../../lib/core/ports/store.ts';
import { type Instant, milliseconds, minutes, seconds } from '../../lib/core/time.ts';
import { createSandboxBackend } from '../../lib/local/compute/sandbox.ts';
import { ChangeStream } from '../../lib/local/dynamodb/change-stream.ts';
import { createMemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { FaultGate } from '../../lib/local/faults/fault-gate.ts';
import { FaultInjector } from '../../lib/local/faults/faults.ts';
import { type Effect, recordEffects } from '../../lib/local/recorder.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { createTestBackend } from '../support/backend.ts';
import { flushPromises } from '../support/sqs-events.ts';
import { advanceClock } from './clocks.ts';

const absent: StoreCondition = { kind: 'absent', guard: 'new' };
const present: StoreCondition = { kind: 'present', guard: 'known' };
const locate = (sk: string) => ({ table: 'jobs', key: { pk: 'a', sk } });
const put = (sk: string, ...when: StoreCondition[]): StoreWrite => ({
  kind: 'put',
  ...locate(sk),
  fields: {},
  when,
});
const check = (sk: string, ...when: StoreCondition[]): StoreWrite => ({
  kind: 'check',
  ...locate(sk),
  when,
});

function setUp(seed = 1) {
  const clock = new VirtualClock(0 as Instant);
  const stream = new ChangeStream('jobs', clock, 1);
  const store = createMemoryStore(stream, []);
  const backend = { ...createTestBackend(), clock, store, random: new SeededRandom(seed, clock) };
  // The first numbers of small seeds are alike.
  backend.random.ulid();
  const faults = new FaultInjector(clock);
  const effects: Effect[] = [];
  const startWorker = (latency?: number) => {
    const gate = new FaultGate('work', 1, faults, { count: 0 });
    const recorded = recordEffects(backend, gate.name, (effect) => effects.push(effect));
    const context = { gate, faults, clock, clockSkew: 0 };
    const getLatency = () => (latency === undefined ? undefined : milliseconds(latency));
    return createSandboxBackend(recorded, { ...context, latency: getLatency }).store;
  };
  const listVisible = () => store.rawRows('jobs').map(({ sk }) => String(sk));
  /** Resolves with how a commit ended, and when. */
  const commit = (...writes: StoreWrite[]) =>
    startWorker()
      .commit(writes)
      .then(
        ({ kind }) => kind,
        ({ code }) => code,
      )
      .then((outcome) => ({ outcome, time: clock.now() }));
  return { clock, stream, store, faults, effects, startWorker, listVisible, commit };
}

/** Commits the rows `x` and `y` while it checks `z`. One of the two is still hidden. */
async function openTransaction(duration = minutes(1)) {
  const test = setUp();
  test.faults.splitTransaction('commit', duration);
  void test.commit(put('x'), put('y'), check('z', absent));
  await flushPromises();
  return { ...test, hidden: test.listVisible().includes('x') ? 'y' : 'x' };
}

describe("a worker's query", () => {
  it.each<[string, Partial<RowQuery>, string | undefined, number]>([
    ['without a page size', {}, undefined, 1],
    ['with full pages, after which one more is empty', { pageSize: 2 }, undefined, 3],
    ['that reaches its limit', { pageSize: 2, limit: 4 }, undefined, 2],
    ['that is left at the end of a page', { pageSize: 2 }, 'b', 1],
  ])('takes one request for each page: %s', async (_, query, lastRow, requests) => {
    const { clock, store, startWorker } = setUp();
    await store.commit([...'abcd'].map((sk) => put(sk)));
    const read = async () => {
      for await (const { sk } of startWorker(10).query('jobs', { pk: 'a', ...query }))
        if (sk === lastRow) break;
      return clock.now();
    };

    const [end] = await Promise.all([read(), advanceClock(clock, seconds(1))]);

    expect(end).toBe(requests * 10);
  });

  it('fails at the next page if an outage begins', async () => {
    const { store, faults, startWorker } = setUp();
    await store.commit([...'abcd'].map((sk) => put(sk)));
    const seen: unknown[] = [];
    const read = async () => {
      for await (const { sk } of startWorker().query('jobs', { pk: 'a', pageSize: 2 })) {
        seen.push(sk);
        faults.outage('dynamodb', minutes(1));
      }
    };

    await expect(read()).rejects.toThrow('dynamodb is unavailable');
    expect(seen).toEqual(['a', 'b']);
  });
});

describe('a split transaction', () => {
  it('reaches readers and the stream row by row, and responds at the end', async () => {
    const { clock, stream, faults, listVisible, commit } = setUp();
    faults.splitTransaction('commit', seconds(10));

    const result = commit(put('x'), put('y'), put('z'));
    await advanceClock(clock, seconds(9));
    const visibleCount = listVisible().length;
    await advanceClock(clock, seconds(1));

    expect(visibleCount).toBe(2);
    expect(stream.shards()[0]?.records.map(({ time }) => time)).toEqual([0, 5_000, 10_000]);
    expect(await result).toEqual({ outcome: 'committed', time: 10_000 });
  });

  it('shows its rows in an order that depends on the seed', async () => {
    const findFirstRow = async (seed: number) => {
      const { faults, listVisible, commit } = setUp(seed);
      faults.splitTransaction('commit', seconds(1));
      void commit(put('x'), put('y'));
      await flushPromises();
      return listVisible().join();
    };
    const seeds = Array.from({ length: 10 }, (_, i) => i + 1);

    expect(new Set(await Promise.all(seeds.map(findFirstRow)))).toEqual(new Set(['x', 'y']));
  });

  it('waits for a transaction that commits and changes two rows', async () => {
    const { faults, commit } = setUp();
    faults.splitTransaction('commit', seconds(1));

    await commit(put('x'));
    await commit(put('y'), check('x', present));
    await commit(put('x', absent), put('z'));

    expect(faults.triggered).toEqual([]);
  });

  it('lets the old row refuse a write', async () => {
    const { hidden, commit } = await openTransaction();

    expect(await commit(put(hidden, present))).toEqual({ outcome: 'refused', time: 0 });
  });

  it.each<[string, (hidden: string) => StoreWrite[]]>([
    ['a write to a hidden row', (hidden) => [put(hidden, absent)]],
    ['a check that a hidden row is absent', (hidden) => [put('other'), check(hidden, absent)]],
    ['a write to a row that it has checked', () => [put('z')]],
  ])('is in conflict with %s, until the store gives up', async (_, createWrites) => {
    const { clock, hidden, listVisible, commit } = await openTransaction();

    const result = commit(...createWrites(hidden));
    await advanceClock(clock, minutes(1));

    expect((await result).outcome).toBe('write-conflict');
    expect(listVisible().sort()).toEqual(['x', 'y']);
  });

  it('lets the new row decide about a write that is sent again after a short conflict', async () => {
    const { clock, hidden, commit } = await openTransaction(milliseconds(5));

    const result = commit(put(hidden, absent));
    await advanceClock(clock, seconds(2));

    expect((await result).outcome).toBe('refused');
  });

  it('does not hold a row that is visible', async () => {
    const { listVisible, commit } = await openTransaction();

    const writes = listVisible().map((sk) => put(sk, present));

    expect(await commit(...writes)).toEqual({ outcome: 'committed', time: 0 });
  });

  it('does not make a test wait for a clock that stands still', async () => {
    const { store, hidden } = await openTransaction();

    expect((await store.commit([put(hidden, absent)])).kind).toBe('refused');
  });

  it('is recorded as a whole when it is decided', async () => {
    const { effects } = await openTransaction();

    expect(effects).toMatchObject([{ time: 0, newRows: [{ sk: 'x' }, { sk: 'y' }, undefined] }]);
  });

  it('becomes visible even if its worker crashes', async () => {
    const { clock, store, faults, listVisible, commit } = setUp();
    faults.splitTransaction('commit', seconds(1));
    faults.crash({ at: 'commit', when: 'after' });

    void commit(put('x'), put('y'));
    await flushPromises();
    expect(store.hasOpenTransactions()).toBe(true);
    await advanceClock(clock, seconds(1));

    expect(listVisible().sort()).toEqual(['x', 'y']);
    expect(store.hasOpenTransactions()).toBe(false);
  });
});
