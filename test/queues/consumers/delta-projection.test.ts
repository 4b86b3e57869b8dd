import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import type { Gap } from '../../../lib/core/telemetry/event-fields.ts';
import {
  defineConsumer,
  deltaProjection,
  hours,
  minutes,
  permanent,
  snapshotProjection,
} from '../../../lib/index.ts';
import type { OnGap } from '../../../lib/queues/consumers/delta-settings.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getDeadLetterCodes,
  getEnvelopes,
  storeJobs,
  sumsProjection,
} from '../../support/copy-job.ts';
import { advanceUntilSettled, createUnreliableStore } from '../../support/count-job.ts';
import { own } from '../../support/tables.ts';

const job = createCopyJobRow('a', { events: 3 });
const events = getEnvelopes(job);
const [first, second, third] = events as [Envelope, Envelope, Envelope];

const createSumHandler = (backend: TestBackend, onGap: OnGap = 'fill') =>
  createHandlerOn(
    defineConsumer({ name: 'c', events: copyJob, projections: [sumsProjection(onGap)] }),
    backend,
  );
const readSum = (backend: TestBackend) =>
  backend.store.peek('own', { pk: 'sum', sk: 'row' })?.['worth'] ?? 0;
const readCursor = (backend: TestBackend) =>
  backend.store.peek('own', { pk: `cursor#sums#${job.id}#01A`, sk: 'cursor' })?.['_sequence'];
const getGapEvents = (backend: TestBackend) =>
  backend.telemetry.flatMap((event) =>
    'firstSequence' in event ? [[event.kind, event.firstSequence, event.lastSequence]] : [],
  );
const getFailureCodes = (backend: TestBackend) =>
  backend.telemetry.flatMap((event) =>
    event.kind === 'message-failed' ? [event.failure.code] : [],
  );
const addToSum = (amount: number) => ({
  update: own,
  key: { pk: 'sum', sk: 'row' },
  add: { worth: amount },
});

describe('a delta projection', () => {
  it('adds each event once, and sees no gap where job messages lie between events', async () => {
    const backend = createTestBackend();

    await deliverEvents(backend, createSumHandler(backend, 'block'), [
      first,
      first,
      second,
      first,
      third,
      third,
    ]);

    expect(readSum(backend)).toBe(7);
    expect(readCursor(backend)).toBe(3);
    expect(getGapEvents(backend)).toEqual([]);
  });

  it('adds the events of many jobs to one sum', async () => {
    const backend = createTestBackend();
    const others = getEnvelopes(createCopyJobRow('b', { events: 2 }));

    await deliverEvents(backend, createSumHandler(backend, 'block'), [
      first,
      ...others,
      second,
      ...others,
      third,
    ]);

    expect(readSum(backend)).toBe(7 + 3);
  });

  it('adds nothing twice when responses are lost', async () => {
    const backend = createTestBackend();
    let lost = 0;
    const store = createUnreliableStore(backend.store, () =>
      lost++ % 3 < 2 ? 'response-lost' : 'arrives',
    );
    const handler = createSumHandler(
      Object.assign({}, backend, { store }) as unknown as TestBackend,
    );

    expect(await advanceUntilSettled(backend, deliverEvents(backend, handler, events))).toEqual([
      true,
      true,
      true,
    ]);
    expect(readSum(backend)).toBe(7);
  });

  it('reports an outage while no response arrives, and adds the event only once afterwards', async () => {
    const backend = createTestBackend();
    let isResponding = false;
    const store = createUnreliableStore(backend.store, () =>
      isResponding ? 'arrives' : 'response-lost',
    );
    const handler = createSumHandler(
      Object.assign({}, backend, { store }) as unknown as TestBackend,
    );

    expect(await advanceUntilSettled(backend, deliverEvents(backend, handler, [first]))).toEqual([
      false,
    ]);
    expect(getFailureCodes(backend)).toEqual(['outage']);
    isResponding = true;
    expect(await advanceUntilSettled(backend, deliverEvents(backend, handler, [first]))).toEqual([
      true,
    ]);

    expect(readSum(backend)).toBe(1);
  });

  it('moves its cursor past a skipped event with a single write', async () => {
    const backend = createTestBackend();
    const commits: number[] = [];
    const store = createUnreliableStore(backend.store, (writes) => {
      commits.push(writes.length);
      return 'arrives';
    });
    const handler = createSumHandler(
      Object.assign({}, backend, { store }) as unknown as TestBackend,
      'block',
    );

    await deliverEvents(backend, handler, [{ ...first, type: 'copy.failed' }, second]);

    expect(commits).toEqual([1, 2]);
    expect(readSum(backend)).toBe(2);
  });

  it('moves its cursor past unselected types, but not for job messages or other jobs', async () => {
    const backend = createTestBackend();
    const schemas = { 'copy.succeeded': z.object({ worth: z.number() }) };
    const projection = deltaProjection({
      events: schemas,
      name: 'sums',
      table: 'own',
      change: ({ data }) => ({
        kind: 'add',
        key: { pk: 'sum', sk: 'row' },
        add: { worth: data.worth },
      }),
      onGap: 'block',
    });
    const handler = createHandlerOn(
      defineConsumer({ name: 'c', events: schemas, projections: [projection] }),
      backend,
    );
    const jobMessage = { ...first, type: 'copy.run' };
    const foreign = { ...first, type: 'other.succeeded' };

    await deliverEvents(backend, handler, [
      jobMessage,
      foreign,
      { ...first, type: 'copy.failed' },
      second,
    ]);

    expect(readSum(backend)).toBe(2);
    expect(readCursor(backend)).toBe(2);
  });

  it('has no gap after another projection failed permanently', async () => {
    const backend = createTestBackend();
    const failing = snapshotProjection({
      events: copyJob,
      name: 'failing',
      table: 'own',
      change: ({ id }) => {
        if (id === first.id) throw permanent('bug', 'a bug in one projection');
        return { kind: 'skip' };
      },
    });
    const handler = createHandlerOn(
      defineConsumer({
        name: 'c',
        events: copyJob,
        projections: [failing, sumsProjection('block')],
      }),
      backend,
    );

    await deliverEvents(backend, handler, [first, second]);

    expect(getDeadLetterCodes(backend)).toEqual(['bug']);
    expect([readSum(backend), getGapEvents(backend)]).toEqual([3, []]);
  });

  it('waits for a gap to close before another projection can dead-letter the event', async () => {
    const backend = createTestBackend();
    const failing = snapshotProjection({
      events: copyJob,
      name: 'failing',
      table: 'own',
      change: () => {
        throw permanent('bug', 'a bug in one projection');
      },
    });
    const handler = createHandlerOn(
      defineConsumer({
        name: 'c',
        events: copyJob,
        projections: [failing, sumsProjection('block')],
      }),
      backend,
    );

    expect(await deliverEvents(backend, handler, [second, first, second])).toEqual([
      false,
      true,
      true,
    ]);
    expect([readSum(backend), getDeadLetterCodes(backend)]).toEqual([3, ['bug', 'bug']]);
  });

  it('has a new cursor for a job that was deleted and created again', async () => {
    const backend = createTestBackend();
    const recreated = getEnvelopes(createCopyJobRow('a', { events: 1, incarnation: '01B' }));

    await deliverEvents(backend, createSumHandler(backend, 'block'), [first, ...recreated, second]);

    expect(readSum(backend)).toBe(1 + 1 + 2);
  });

  it.each([
    ['a key without its sort key', { kind: 'add', key: { pk: 'sum' }, add: { n: 1 } }, 'key'],
    [
      'nothing to add',
      { kind: 'add', key: { pk: 'sum', sk: 'row' }, add: {} },
      'at least one amount',
    ],
    [
      'no number',
      { kind: 'add', key: { pk: 'sum', sk: 'row' }, add: { n: Number.NaN } },
      'in the field "n"',
    ],
    ['another kind', { kind: 'put', key: { pk: 'sum', sk: 'row' }, fields: {} }, 'kind'],
  ])('rejects a change with %s, and does not move its cursor', async (_, change, text) => {
    const backend = createTestBackend();
    const projection = deltaProjection({
      events: copyJob,
      name: 'sums',
      table: 'own',
      change: () => change as never,
      onGap: 'block',
    });
    const handler = createHandlerOn(
      defineConsumer({ name: 'c', events: copyJob, projections: [projection] }),
      backend,
    );

    await deliverEvents(backend, handler, [first]);

    expect(getDeadLetterCodes(backend)).toEqual(['projection-change-invalid']);
    expect(JSON.parse(String(backend.sent[0]?.entry.attributes?.['lanekeeper'])).reason).toContain(
      text,
    );
    expect(backend.store.rawRows('own')).toEqual([]);
  });
});

describe('a gap', () => {
  it("is filled from the job's row before the early event is applied", async () => {
    const backend = createTestBackend();
    await storeJobs(backend, job);

    expect(await deliverEvents(backend, createSumHandler(backend), [third, first, second])).toEqual(
      [true, true, true],
    );

    expect(readSum(backend)).toBe(7);
    expect(getGapEvents(backend)).toEqual([
      ['gap-seen', 1, 2],
      ['gap-filled', 1, 2],
    ]);
  });

  it.each<[string, (backend: TestBackend) => Promise<void>]>([
    ['that was deleted', async () => {}],
    [
      'that was deleted and created again',
      (backend) => storeJobs(backend, createCopyJobRow('a', { incarnation: '01B' })),
    ],
    [
      'whose events were trimmed',
      (backend) => storeJobs(backend, createCopyJobRow('a', { events: 3, first: 2 })),
    ],
    [
      'whose row a newer deployment wrote',
      (backend) => storeJobs(backend, createCopyJobRow('a', { schema: 9 })),
    ],
  ])('blocks the group without counting failures, for a job %s', async (_, prepare) => {
    const backend = createTestBackend();
    await prepare(backend);
    const handler = createSumHandler(backend);

    for (let i = 0; i < 6; i++)
      expect(await deliverEvents(backend, handler, [second])).toEqual([false]);

    expect(new Set(getFailureCodes(backend))).toEqual(new Set(['gap-unfillable']));
    expect(backend.sent).toEqual([]);
    expect(backend.store.rawRows(tables.messages)).toMatchObject([{ failures: 0 }]);
    expect(readSum(backend)).toBe(0);
    expect(new Set(backend.hidden.map(({ timeout }) => timeout))).toEqual(new Set([15 * 60_000]));

    await storeJobs(backend, job);
    expect(await deliverEvents(backend, handler, [second])).toEqual([true]);
    expect(readSum(backend)).toBe(3);
  });

  it('is looked at again after 15 minutes, even with a maxDelay of hours', async () => {
    const backend = createTestBackend();
    const settings = { projections: [sumsProjection('block')], retry: { maxDelay: hours(12) } };
    const consumer = defineConsumer({ name: 'c', events: copyJob, ...settings });

    await deliverEvents(backend, createHandlerOn(consumer, backend), [second]);

    expect(backend.hidden).toMatchObject([{ timeout: minutes(15) }]);
  });

  it('blocks the group with onGap: "block" until the missing events are applied', async () => {
    const backend = createTestBackend();
    const handler = createSumHandler(backend, 'block');
    const batch = [
      createRecord('A1', { body: JSON.stringify(second) }),
      createRecord('A2', { body: JSON.stringify(third) }),
    ];

    const { batchItemFailures } = await handler(createSqsEvent(...batch), createContext(backend));

    expect(batchItemFailures).toHaveLength(2);
    expect(getFailureCodes(backend)).toEqual(['gap-open']);
    expect(await deliverEvents(backend, handler, [first, second, third])).toEqual([
      true,
      true,
      true,
    ]);
    expect(readSum(backend)).toBe(7);
  });

  it.each<[string, number, number]>([
    ['that includes the early event, which is then a duplicate', 3, 7],
    ['that ends just before the early event, which is then applied', 2, 3 + 4],
  ])('is closed by a resync %s', async (_, lastSequence, expectedSum) => {
    const backend = createTestBackend();
    const resyncs: Gap[] = [];
    const resync = async (gap: Gap) => {
      resyncs.push(gap);
      return { writes: [addToSum(2 ** lastSequence - 1)], lastSequence };
    };

    expect(await deliverEvents(backend, createSumHandler(backend, resync), [third, third])).toEqual(
      [true, true],
    );

    expect(resyncs).toEqual([
      { job: job.id, incarnation: '01A', firstSequence: 1, lastSequence: 2 },
    ]);
    expect(readSum(backend)).toBe(expectedSum);
    expect(readCursor(backend)).toBe(3);
    expect(getGapEvents(backend).map(([kind]) => kind)).toEqual(['gap-seen', 'gap-resynced']);
  });

  it.each<[string, number, number | undefined]>([
    ['that ends before the gap, and is not committed', 0, undefined],
    ['that ends inside the gap', 1, 1],
  ])('stays open after a resync %s', async (_, lastSequence, expectedCursor) => {
    const backend = createTestBackend();
    const resync = async () => ({ writes: [addToSum(lastSequence)], lastSequence });

    expect(await deliverEvents(backend, createSumHandler(backend, resync), [third])).toEqual([
      false,
    ]);

    expect(readCursor(backend)).toBe(expectedCursor);
    expect(readSum(backend)).toBe(lastSequence);
    expect(getFailureCodes(backend)).toEqual(['gap-open']);
  });

  it('is not resynced if the cursor has moved in the meantime', async () => {
    const backend = createTestBackend();
    const live = createSumHandler(backend, 'block');
    const resync = async () => {
      await deliverEvents(backend, live, [first, second]);
      return { writes: [addToSum(3)], lastSequence: 2 };
    };

    expect(await deliverEvents(backend, createSumHandler(backend, resync), [third])).toEqual([
      true,
    ]);

    expect(readSum(backend)).toBe(7);
  });

  it("fails the message if the resync's condition fails or its result is invalid", async () => {
    const backend = createTestBackend();
    const guarded = { ...addToSum(1), when: 'exists' } as const;

    await deliverEvents(
      backend,
      createSumHandler(backend, async () => ({ writes: [guarded], lastSequence: 2 })),
      [third],
    );
    await deliverEvents(
      backend,
      createSumHandler(backend, async () => ({}) as never),
      [third],
    );

    expect(getFailureCodes(backend)).toEqual(['condition-failed']);
    expect(getDeadLetterCodes(backend)).toEqual(['projection-change-invalid']);
    expect(readCursor(backend)).toBeUndefined();
  });

  it("is resynced by { fillOrResync } only if the job's row can't fill it", async () => {
    const backend = createTestBackend();
    await storeJobs(backend, job);
    let resyncs = 0;
    const fillOrResync = async () => {
      resyncs += 1;
      return { writes: [addToSum(4)], lastSequence: 3 };
    };
    const handler = createSumHandler(backend, { fillOrResync });

    await deliverEvents(backend, handler, [second]);
    expect(resyncs).toBe(0);
    await backend.store.commit([
      { table: tables.jobs, key: jobRowKey(job.id), when: [], kind: 'delete' },
    ]);
    const [, , , fourth] = getEnvelopes(createCopyJobRow('a', { events: 4 }));
    await deliverEvents(backend, handler, fourth === undefined ? [] : [fourth]);

    expect(resyncs).toBe(1);
    expect(readSum(backend)).toBe(15);
  });

  it.each([['nothing'], [{ fillOrResync: 1 }], [null]])('rejects %j as onGap', (onGap) => {
    expect(() => sumsProjection(onGap as never)).toThrow(
      expect.objectContaining({ code: 'setting-invalid' }),
    );
  });
});
