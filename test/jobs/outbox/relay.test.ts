import type { DynamoDBRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { relayStreamFilter } from '../../../lib/core/stored/names.ts';
import { createJobs, minutes } from '../../../lib/index.ts';
import { needsRelay, relayHandler } from '../../../lib/jobs/outbox/relay.ts';
import {
  createContext,
  createRecord,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import {
  advanceTime,
  job,
  runJob,
  runRelay,
  runTimer,
  sentEvents,
  sentJobKeys,
  submit,
  takeStreamRecords,
} from '../../support/relay.ts';
import { createEndedJobs, listTelemetry, outage, respondWith, sent } from './ended-jobs.ts';

const relay = (backend: TestBackend, Records: DynamoDBRecord[]) =>
  relayHandler(backend)({ Records }, createContext(backend));

describe('the relay', () => {
  it('sends a job’s message to its queue, with the same id as the early send', async () => {
    const backend = createTestBackend();
    await submit(backend, 'a');

    await runRelay(backend);

    expect(sentEvents(backend)).toMatchObject([
      { target: 'job-count', type: 'count.run', key: 'a' },
    ]);
    expect(backend.sent[0]?.entry.id).toMatch(/^[0-9a-f]{64}$/);
    expect(backend.sentEarly).toMatchObject([backend.sent[0]?.entry]);
  });

  it('uses the same ids when a record is delivered again', async () => {
    const backend = createTestBackend();
    await submit(backend, 'a');
    const batch = takeStreamRecords(backend);

    await relay(backend, batch);
    await relay(backend, batch);

    expect(backend.sent).toHaveLength(2);
    expect(backend.sent[1]).toEqual(backend.sent[0]);
  });

  it('publishes an event once, although its record is delivered again and the timer runs', async () => {
    const backend = await createEndedJobs('a');
    const batch = takeStreamRecords(backend);

    await relay(backend, batch);
    await relay(backend, batch);
    advanceTime(backend, minutes(10));
    await runTimer(backend);

    expect(sentEvents(backend)).toMatchObject([
      { target: 'events', type: 'count.succeeded', sequence: 1, data: { n: 1 } },
    ]);
  });

  it('sends no message for a job that has moved on since its record', async () => {
    const backend = createTestBackend();
    await submit(backend, 'a');
    await createJobs(backend).cancel(job, 'a');

    await runRelay(backend);

    expect(sentEvents(backend)).toMatchObject([{ type: 'count.cancelled' }]);
  });

  it('lets the messages of a batch share requests', async () => {
    const keys = Array.from({ length: 25 }, (_, n) => `A${n}`);
    const backend = await createEndedJobs(...keys);
    const sizes = respondWith(backend, () => sent);

    await runRelay(backend);

    expect(sizes).toEqual([10, 10, 5]);
    expect(sentJobKeys(backend).toSorted()).toEqual(keys.toSorted());
  });

  it('goes on with the events if a job’s queue is down', async () => {
    const backend = await createEndedJobs('a');
    await submit(backend, 'b');
    respondWith(backend, (_, target) => (target === 'events' ? sent : outage));

    await runRelay(backend);

    expect(sentJobKeys(backend)).toEqual(['a']);
  });

  it('treats an error of the sender as an outage of that target only', async () => {
    const backend = await createEndedJobs('a');
    await submit(backend, 'b');
    respondWith(backend, (_, target) => {
      if (target === 'events') throw new Error('socket hang up');
      return sent;
    });

    await runRelay(backend);

    expect(sentEvents(backend)).toMatchObject([{ target: 'job-count', key: 'b' }]);
    expect(listTelemetry(backend, 'publish-delayed')).toMatchObject([{ target: 'events' }]);
  });

  it.each(['read', 'commit'] as const)(
    'reports a failed %s, and leaves the job to the timer',
    async (call) => {
      const backend = await createEndedJobs('a');
      backend.store[call] = () => Promise.reject<never>(new Error('throttled'));

      await runRelay(backend);
      Reflect.deleteProperty(backend.store, call);
      advanceTime(backend, minutes(2));
      await runTimer(backend);

      expect(listTelemetry(backend, 'bookkeeping-failed')).toHaveLength(1);
      expect(listTelemetry(backend, 'relay-missed')).toMatchObject([{ count: 1 }]);
      expect(new Set(sentEvents(backend).map(({ dedupId }) => dedupId)).size).toBe(1);
      expect(backend.job('count', 'a')).toMatchObject({ published: 1 });
    },
  );

  it('reports the age of the oldest record', async () => {
    const backend = await createEndedJobs('a', 'b');
    advanceTime(backend, minutes(10));

    await runRelay(backend);

    expect(backend.telemetry).toMatchObject([
      { kind: 'events-published', count: 2, oldest: minutes(10) },
    ]);
  });

  it('preserves every character of a job key, even those that SQS would replace', async () => {
    const backend = createTestBackend();
    const key = 'a\u0000\t\ufffe\uffff\u{1f600}';

    await submit(backend, key);
    await runRelay(backend);

    expect(sentJobKeys(backend)).toEqual([key]);
    expect(backend.sent[0]?.entry.body).toMatch(
      /^[\x20-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]*$/u,
    );
  });

  it.each(['events', 'wake-ups'])('fails at start without the target "%s"', (missing) => {
    const backend = createTestBackend();
    const sender = { ...backend.sender, knows: (target: string) => target !== missing };

    expect(() => relayHandler({ ...backend, sender })).toThrow(
      expect.objectContaining({ code: 'target-missing', facts: { target: missing } }),
    );
  });

  it.each<[string, unknown]>([
    ['an SQS event', { Records: [createRecord('A1')] }],
    ['an event without records', { detail: {} }],
    ['no event', undefined],
  ])('throws if it is invoked with %s', async (_, event) => {
    const backend = createTestBackend();

    const invocation = relayHandler(backend)(event as never, createContext(backend));

    await expect(invocation).rejects.toMatchObject({ code: 'event-invalid' });
  });

  it('ignores records that are not about jobs', async () => {
    const backend = createTestBackend();
    const Keys = { pk: { S: 'x' }, sk: { S: 'other' } };
    const flagged = { dynamodb: { Keys, NewImage: { ...Keys, needsRelay: { BOOL: true } } } };

    await relay(backend, [{ dynamodb: { Keys, NewImage: Keys } }, flagged, { dynamodb: {} }, {}]);

    expect(backend.sent).toEqual([]);
    expect(backend.telemetry).toEqual([]);
  });
});

describe('the filter of the stream', () => {
  /** Lambda's rule: each field of the pattern must exist, and have one of the listed values. */
  function matches(pattern: object, value: unknown): boolean {
    if (Array.isArray(pattern)) return pattern.includes(value);
    return Object.entries(pattern).every(([name, inner]) => matches(inner, Object(value)[name]));
  }

  it('lets the same records through on AWS and in memory', () => {
    const values = [{ BOOL: true }, { BOOL: false }, { S: 'true' }, { NULL: true }];
    const images = [undefined, {}, ...values.map((value) => ({ needsRelay: value }))];
    const records = ['INSERT', 'MODIFY', 'REMOVE'].flatMap((eventName) =>
      images.map((NewImage) => ({ eventName, dynamodb: { NewImage } }) as DynamoDBRecord),
    );

    const passed = records.filter((record) => matches(relayStreamFilter, record));

    expect(passed).toHaveLength(2);
    expect(records.filter(needsRelay)).toEqual(passed);
  });

  it('invokes the relay for a job’s submission and end, but not for its claim or the relay’s own write', async () => {
    const backend = createTestBackend();
    const passed: unknown[] = [];
    async function relayStream() {
      const records = takeStreamRecords(backend).filter(needsRelay);
      passed.push(...records.map(({ dynamodb }) => dynamodb?.NewImage?.['status']?.S));
      await relay(backend, records);
    }

    await submit(backend, 'a');
    await relayStream();
    await runJob(backend, 'a');
    await relayStream();
    await relayStream();

    expect(passed).toEqual(['queued', 'succeeded']);
  });
});
