import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { defineConsumer, minutes } from '../../../lib/index.ts';
import { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getDeadLetterCodes,
  getEnvelopes,
  statesProjection,
  storeJobs,
  sumsProjection,
} from '../../support/copy-job.ts';
import { own } from '../../support/tables.ts';

const [first, second] = getEnvelopes(createCopyJobRow('a')) as [Envelope, Envelope, ...Envelope[]];
const incrementCount = { update: own, key: { pk: 'sum', sk: 'row' }, add: { count: 1 } };
const wrapInSns = (message: unknown) =>
  JSON.stringify({ Type: 'Notification', TopicArn: 'arn', Message: JSON.stringify(message) });
const wrapInEventBridge = (detail: unknown) =>
  JSON.stringify({ version: '0', 'detail-type': 'copy.succeeded', source: 'x', detail });

/** Creates a consumer that adds 1 for each event, and records the events that its code receives. */
function createCounter(backend: TestBackend) {
  const seen: { id: string; trace: string | undefined; replay: boolean }[] = [];
  const handler = createHandlerOn(
    defineConsumer({
      name: 'counter',
      events: copyJob,
      uses: [own],
      async handle({ id, trace, replay }, { done }) {
        seen.push({ id, trace, replay });
        return done({ writes: [incrementCount] });
      },
    }),
    backend,
  );
  return { handler, seen };
}

const readCount = (backend: TestBackend) =>
  backend.store.peek('own', { pk: 'sum', sk: 'row' })?.['count'];
const readInbox = (backend: TestBackend) =>
  backend.store.rawRows(tables.messages).filter(({ sk }) => sk === 'inbox');
const getSkippedEvents = (backend: TestBackend) =>
  backend.telemetry.flatMap((event) => ('consumer' in event ? [[event.kind, event.event]] : []));

describe('a consumer with a handle function', () => {
  it.each([
    ['unwrapped', JSON.stringify(first)],
    ['with a byte order mark', `\uFEFF${JSON.stringify(first)}`],
    ['wrapped by SNS', wrapInSns(first)],
    ['wrapped by EventBridge', wrapInEventBridge(first)],
    ['wrapped by EventBridge, then by SNS', wrapInSns(JSON.parse(wrapInEventBridge(first)))],
  ])('parses an event that arrives %s', async (_, body) => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    expect(await deliverEvents(backend, handler, [body])).toEqual([true]);
    expect(seen.map(({ id }) => id)).toEqual([first.id]);
  });

  it('processes an event once however it is wrapped, and reports the duplicates', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    await deliverEvents(backend, handler, [
      first,
      wrapInSns(first),
      second,
      wrapInEventBridge(first),
    ]);

    expect(seen.map(({ id }) => id)).toEqual([first.id, second.id]);
    expect(readCount(backend)).toBe(2);
    expect(getSkippedEvents(backend)).toEqual([
      ['event-duplicate', first.id],
      ['event-duplicate', first.id],
    ]);
  });

  it('commits its writes once when two workers process the same event', async () => {
    const backend = createTestBackend();
    const { handler } = createCounter(backend);

    await Promise.all([
      deliverEvents(backend, handler, [first]),
      deliverEvents(backend, handler, [first]),
    ]);

    expect(readCount(backend)).toBe(1);
    expect(getSkippedEvents(backend)).toEqual([['event-duplicate', first.id]]);
  });

  it('records an event even if there are no writes', async () => {
    const backend = createTestBackend();
    let runs = 0;
    const handler = createHandlerOn(
      defineConsumer({
        name: 'counter',
        events: copyJob,
        async handle() {
          runs += 1;
        },
      }),
      backend,
    );

    await deliverEvents(backend, handler, [first, first]);

    expect(runs).toBe(1);
    expect(readInbox(backend)).toHaveLength(1);
  });

  it('does not record an event that is deferred with retryLater', async () => {
    const backend = createTestBackend();
    const handler = createHandlerOn(
      defineConsumer({
        name: 'c',
        events: copyJob,
        handle: async (_, { retryLater }) => retryLater({ after: minutes(1) }),
      }),
      backend,
    );

    expect(await deliverEvents(backend, handler, [first])).toEqual([false]);
    expect(readInbox(backend)).toEqual([]);
  });

  it('passes on the trace in which the event was committed', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);
    const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';

    await deliverEvents(backend, handler, [{ ...first, traceparent }]);

    expect(seen[0]?.trace).toBe(traceparent);
  });
});

describe('a replayed event', () => {
  const replay: Envelope = { ...first, replay: true };

  it('is a duplicate', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    await deliverEvents(backend, handler, [first, replay]);

    expect(seen).toHaveLength(1);
  });

  it('is processed once per replay by the consumers that the replay names', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);
    const named = { ...replay, replayas: 'fix-1', replayfor: 'mail,counter' };
    const other = { ...named, replayas: 'fix-2' };

    await deliverEvents(backend, handler, [first, named, named, other, replay]);

    expect(seen.map(({ replay }) => replay)).toEqual([false, true, true]);
    expect(readCount(backend)).toBe(3);
  });

  it('is ignored by a consumer that the replay does not name, even if the event is new to it', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    await deliverEvents(backend, handler, [{ ...replay, replayfor: 'mail,counter-2' }, first]);

    expect(getSkippedEvents(backend)).toEqual([['event-ignored', first.id]]);
    expect(seen).toMatchObject([{ replay: false }]);
  });
});

describe('a message that is not an event', () => {
  it.each([
    ['no JSON', 'hello', 'body-not-json'],
    ['null', 'null', 'envelope-unreadable'],
    ['a list', '[1]', 'envelope-unreadable'],
    ['another system’s message', '{"order":1}', 'envelope-unreadable'],
    [
      'another system’s CloudEvent',
      JSON.stringify({ ...first, sequence: undefined }),
      'envelope-unreadable',
    ],
    [
      'an SNS notification of text',
      JSON.stringify({ Type: 'Notification', Message: 'hi' }),
      'body-not-json',
    ],
    ['an EventBridge event of AWS', wrapInEventBridge({ state: 'running' }), 'envelope-unreadable'],
    [
      'a replay without consumers',
      JSON.stringify({ ...first, replayas: 'a', replayfor: '' }),
      'envelope-unreadable',
    ],
  ])('is dead-lettered, and the next message is processed: %s', async (_, body, code) => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    expect(await deliverEvents(backend, handler, [body, first])).toEqual([true, true]);
    expect(getDeadLetterCodes(backend)).toEqual([code]);
    expect(seen).toHaveLength(1);
  });
});

describe('an event of an unknown type', () => {
  const unknownEvent: Envelope = { ...first, type: 'copy.renamed' };

  it('is acknowledged and reported, but not recorded', async () => {
    const backend = createTestBackend();
    const { handler, seen } = createCounter(backend);

    expect(await deliverEvents(backend, handler, [unknownEvent])).toEqual([true]);
    expect(seen).toEqual([]);
    expect(getSkippedEvents(backend)).toEqual([['event-ignored', first.id]]);
    expect(readInbox(backend)).toEqual([]);
  });
});

describe('events that are selected by schemas', () => {
  const rows = z.union([
    z.object({ rows: z.number() }),
    z.object({ worth: z.number() }).transform(({ worth }) => ({ rows: worth })),
  ]);
  const createConsumerHandler = (backend: TestBackend, seen: number[]) =>
    createHandlerOn(
      defineConsumer({
        name: 'foreign',
        events: { 'copy.succeeded': rows },
        async handle(event) {
          seen.push(event.data.rows);
        },
      }),
      backend,
    );

  it("have the schema's output as data, so that old formats can be migrated", async () => {
    const backend = createTestBackend();
    const seen: number[] = [];

    await deliverEvents(backend, createConsumerHandler(backend, seen), [
      first,
      { ...second, data: { rows: 7 } },
    ]);

    expect(seen).toEqual([1, 7]);
  });

  it('wait if their data is invalid, without the data in the reason', async () => {
    const backend = createTestBackend();
    const seen: number[] = [];

    await deliverEvents(backend, createConsumerHandler(backend, seen), [
      { ...first, data: { secret: 'x' } },
    ]);

    const failure = { code: 'event-data-invalid', message: expect.not.stringContaining('secret') };
    expect(backend.telemetry).toMatchObject([
      { kind: 'message-failed', attempt: undefined, failure },
    ]);
    expect(seen).toEqual([]);
  });
});

describe('a consumer with projections', () => {
  it('detects duplicates without an inbox', async () => {
    const backend = createTestBackend();
    const handler = createHandlerOn(
      defineConsumer({
        name: 'c',
        events: copyJob,
        projections: [statesProjection(), sumsProjection()],
      }),
      backend,
    );

    await deliverEvents(backend, handler, [first, first]);

    const keys = backend.store.rawRows('own').map(({ pk }) => String(pk).split(/[#-]/)[0]);
    expect(new Set(keys)).toEqual(new Set(['copy', 'cursor', 'sum']));
    expect(getSkippedEvents(backend)).toEqual([
      ['event-duplicate', first.id],
      ['event-duplicate', first.id],
    ]);
    expect(backend.kinds()).toEqual([
      'message-done',
      'event-duplicate',
      'event-duplicate',
      'message-repeated',
    ]);
  });

  it('applies an event to the other projections while one is blocked', async () => {
    const backend = createTestBackend();
    const job = createCopyJobRow('a', { events: 2 });
    await storeJobs(backend, job);
    const handler = createHandlerOn(
      defineConsumer({
        name: 'c',
        events: copyJob,
        projections: [sumsProjection('block'), statesProjection()],
      }),
      backend,
    );

    expect(await deliverEvents(backend, handler, [second])).toEqual([false]);

    expect(backend.store.peek('own', { pk: job.id, sk: 'row' })).toMatchObject({ id: second.id });
    expect(backend.store.peek('own', { pk: 'sum', sk: 'row' })).toBeUndefined();
  });

  it('reports an unknown event, and moves the cursors past it', async () => {
    const backend = createTestBackend();
    const handler = createHandlerOn(
      defineConsumer({ name: 'c', events: copyJob, projections: [sumsProjection('block')] }),
      backend,
    );

    const done = await deliverEvents(backend, handler, [
      { ...first, type: 'copy.renamed' },
      second,
    ]);

    expect(done).toEqual([true, true]);
    expect(getSkippedEvents(backend)).toEqual([['event-ignored', first.id]]);
    expect(backend.store.peek('own', { pk: 'sum', sk: 'row' })).toMatchObject({ worth: 2 });
  });
});

describe('creating a consumer', () => {
  const defaults = { name: 'c', events: copyJob } as const;
  const handle = async () => {};

  it.each<[string, object, string]>([
    ['settings without handle or projections', { ...defaults }, 'setting-invalid'],
    ['a # in the name', { ...defaults, name: 'a#b', handle }, 'setting-invalid'],
    [
      'uses beside projections',
      { ...defaults, uses: [own], projections: [statesProjection()] },
      'setting-invalid',
    ],
    [
      'a projection with an unknown table',
      { ...defaults, projections: [statesProjection('none')] },
      'table-unknown',
    ],
    [
      'two projections with the same name',
      { ...defaults, projections: [statesProjection(), statesProjection()] },
      'setting-invalid',
    ],
    [
      'an object that only looks like a projection',
      { ...defaults, projections: [{ name: 'x' }] },
      'projection-not-defined',
    ],
    [
      'an object that only looks like a job',
      { ...defaults, events: { name: 'copy' }, handle },
      'job-not-defined',
    ],
    ['an empty object as events', { ...defaults, events: {}, handle }, 'setting-invalid'],
    ['an empty list as events', { ...defaults, events: [], handle }, 'setting-invalid'],
    [
      'a type without a schema',
      { ...defaults, events: { 'copy.failed': 1 }, handle },
      'setting-invalid',
    ],
    [
      'a type without a job name',
      { ...defaults, events: { failed: z.any() }, handle },
      'setting-invalid',
    ],
  ])('fails for %s', (_, settings, code) => {
    expect(() => createHandlerOn(defineConsumer(settings as never), createTestBackend())).toThrow(
      expect.objectContaining({ code }),
    );
  });

  it('requires the table jobs only if a projection fills gaps from it', () => {
    const store = new MemoryStore({ own: {}, [tables.messages]: {} });
    const backend = { ...createTestBackend(), store };
    const start = (onGap: 'fill' | 'block') => () =>
      createHandlerOn(
        defineConsumer({ name: 'c', events: copyJob, projections: [sumsProjection(onGap)] }),
        backend,
      );

    expect(start('fill')).toThrow(
      expect.objectContaining({ code: 'table-unknown', facts: { table: 'jobs' } }),
    );
    expect(start('block')).not.toThrow();
  });
});
