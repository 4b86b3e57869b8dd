import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import type { Store } from '../../../lib/core/ports/store.ts';
import { defineConsumer } from '../../../lib/index.ts';
import type { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getEnvelopes,
  statesProjection,
  storeJobs,
  sumsProjection,
} from '../../support/copy-job.ts';
import { advanceUntilSettled, createUnreliableStore } from '../../support/count-job.ts';

function* permutations<T>(all: readonly T[]): Generator<readonly T[]> {
  if (all.length === 0) yield [];
  for (const [i, head] of all.entries())
    for (const rest of permutations(all.toSpliced(i, 1))) yield [head, ...rest];
}

/** The events of two incarnations of a job, oldest first. Both use the same version numbers. */
const twoIncarnations = ['01A', '01B'].flatMap((incarnation) =>
  getEnvelopes(createCopyJobRow('a', { events: 3, incarnation })),
);

const job = createCopyJobRow('a');
const other = createCopyJobRow('b');
const sixEvents = getEnvelopes(job);

const createConsumer = (backend: TestBackend) =>
  createHandlerOn(
    defineConsumer({
      name: 'c',
      events: copyJob,
      projections: [statesProjection(), sumsProjection()],
    }),
    backend,
  );
const readState = (store: MemoryStore, id: string) =>
  store.peek('own', { pk: id, sk: 'row' })?.['id'];
const readSum = (store: MemoryStore) =>
  Number(store.peek('own', { pk: 'sum', sk: 'row' })?.['worth'] ?? 0);

const withStore = (backend: TestBackend, store: Store): TestBackend =>
  Object.assign({}, backend, { store }) as TestBackend;

const isRising = (all: readonly number[]) => all.every((it, i) => it >= (all[i - 1] ?? it));

/** Wraps a store so that the scheduler decides the order of its reads and commits. */
const scheduleCalls = (store: Store, scheduler: fc.Scheduler): Store => ({
  knows: (table) => store.knows(table),
  read: (...all) => scheduler.schedule(Promise.resolve('read')).then(() => store.read(...all)),
  commit: (...all) =>
    scheduler.schedule(Promise.resolve('commit')).then(() => store.commit(...all)),
  query: (...all) => store.query(...all),
  scan: (...all) => store.scan(...all),
});

describe('a snapshot that gets six events of two incarnations in every order', () => {
  it('always shows the newest event so far, despite duplicates', async () => {
    for (const order of permutations(twoIncarnations)) {
      const backend = createTestBackend();
      const handler = createHandlerOn(
        defineConsumer({ name: 'c', events: copyJob, projections: [statesProjection()] }),
        backend,
      );
      let newest = -1;
      for (const [i, event] of order.entries())
        for (const delivered of [event, order[i >> 1] ?? event]) {
          newest = Math.max(newest, twoIncarnations.indexOf(delivered));
          expect(await deliverEvents(backend, handler, [delivered])).toEqual([true]);
          expect(readState(backend.store, job.id)).toBe(twoIncarnations[newest]?.id);
        }
    }
  }, 60_000);
});

describe('a delta that fills gaps and gets six events in every order', () => {
  it('always counts each event up to the newest exactly once', async () => {
    const others = getEnvelopes(other);
    for (const order of permutations(sixEvents)) {
      const backend = createTestBackend();
      await storeJobs(backend, job, other);
      const handler = createConsumer(backend);
      let newest = 0;
      for (const [i, event] of order.entries()) {
        const otherEvent = others[i] as Envelope;
        newest = Math.max(newest, event.sequence);
        await deliverEvents(backend, handler, [event, otherEvent, order[i >> 1] ?? event]);
        expect(readSum(backend.store)).toBe(2 ** newest - 1 + (2 ** (i + 1) - 1));
      }
      expect(readState(backend.store, job.id)).toBe(sixEvents[5]?.id);
    }
  }, 60_000);
});

describe('two handlers at once', () => {
  const parts = fc.tuple(
    fc.shuffledSubarray([...sixEvents, ...sixEvents], { minLength: 1 }),
    fc.shuffledSubarray([...sixEvents, ...sixEvents], { minLength: 1 }),
  );

  it('reach the right state and never go back, however their requests interleave', async () => {
    await fc.assert(
      fc.asyncProperty(fc.scheduler(), parts, async (scheduler, [left, right]) => {
        const backend = createTestBackend();
        await storeJobs(backend, job);
        const seen: [number, number][] = [];
        const recordState = (): void => {
          const state = sixEvents.findIndex(({ id }) => id === readState(backend.store, job.id));
          seen.push([state, readSum(backend.store)]);
        };
        const store = scheduleCalls(backend.store, scheduler);
        const recordingStore: Store = {
          ...store,
          commit: (...all) => store.commit(...all).finally(recordState),
        };
        const all = [left, right].map((events) =>
          deliverEvents(backend, createConsumer(withStore(backend, recordingStore)), events),
        );
        await scheduler.waitFor(Promise.all(all));

        const last = Math.max(...[...left, ...right].map(({ sequence }) => sequence));
        for (const part of [0, 1] as const)
          expect(isRising(seen.map((both) => both[part]))).toBe(true);
        expect(seen.at(-1)).toEqual([last - 1, 2 ** last - 1]);
      }),
      { numRuns: 150 },
    );
  }, 60_000);

  it('count each event exactly once if requests and responses get lost', async () => {
    const lossStream = fc.iterator(
      fc.constantFrom('arrives', 'response-lost', 'request-lost', 'arrives'),
      { minLength: Number.POSITIVE_INFINITY },
    );
    await fc.assert(
      fc.asyncProperty(lossStream, parts, async (losses, [left, right]) => {
        const backend = createTestBackend();
        await storeJobs(backend, job);
        const store = createUnreliableStore(backend.store, () => losses.next().value ?? 'arrives');
        const deliverUntilDone = async (events: readonly Envelope[]) => {
          const handler = createConsumer(withStore(backend, store));
          for (const event of events) while (!(await deliverEvents(backend, handler, [event]))[0]);
        };

        await advanceUntilSettled(
          backend,
          Promise.all([deliverUntilDone(left), deliverUntilDone(right)]),
        );

        const last = Math.max(...[...left, ...right].map(({ sequence }) => sequence));
        expect(readSum(backend.store)).toBe(2 ** last - 1);
        expect(readState(backend.store, job.id)).toBe(sixEvents[last - 1]?.id);
      }),
      { numRuns: 100 },
    );
  }, 60_000);
});

describe('a replay during live traffic', () => {
  it('counts each event once and ends with the newest state', async () => {
    const published = [...sixEvents, ...getEnvelopes(other)];
    const replayed = published.map(
      (event): Envelope => ({ ...event, replay: true, replayfor: 'c' }),
    );
    const live = fc.shuffledSubarray(published);
    await fc.assert(
      fc.asyncProperty(fc.scheduler(), live, async (scheduler, events) => {
        const backend = createTestBackend();
        await storeJobs(backend, job, other);
        const store = scheduleCalls(backend.store, scheduler);
        const all = [replayed, events].map((each) =>
          deliverEvents(backend, createConsumer(withStore(backend, store)), each),
        );
        await scheduler.waitFor(Promise.all(all));

        expect(readSum(backend.store)).toBe(63 + 63);
        for (const it of [job, other])
          expect(readState(backend.store, it.id)).toBe(getEnvelopes(it)[5]?.id);
      }),
      { numRuns: 100 },
    );
  }, 60_000);
});
