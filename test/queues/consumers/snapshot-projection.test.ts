import { describe, expect, it } from 'vitest';
import type { Envelope } from '../../../lib/core/cloud-event.ts';
import { durations } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { defineConsumer, snapshotProjection } from '../../../lib/index.ts';
import type { SnapshotChange } from '../../../lib/queues/consumers/snapshot-projection.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createTestBackend, type TestBackend } from '../../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getDeadLetterCodes,
  getEnvelopes,
} from '../../support/copy-job.ts';

const events = getEnvelopes(createCopyJobRow('a', { events: 3 }));
const [first, second, third] = events as [Envelope, Envelope, Envelope];
const key = { pk: 'shelf', sk: 'row' };

/** Creates a consumer with one snapshot projection. `change` receives the event's id. */
const createConsumerHandler = (
  backend: TestBackend,
  change: (id: string) => SnapshotChange | { readonly kind: 'skip' },
) =>
  createHandlerOn(
    defineConsumer({
      name: 'c',
      events: copyJob,
      projections: [
        snapshotProjection({
          events: copyJob,
          name: 'shelf',
          table: 'own',
          change: ({ id }) => change(id),
        }),
      ],
    }),
    backend,
  );

const putEventId = (id: string): SnapshotChange => ({ kind: 'put', key, fields: { id } });
const readRow = (backend: TestBackend) => backend.store.peek('own', key);
const getProjectionEvents = (backend: TestBackend) =>
  backend.telemetry.flatMap((event) =>
    'projection' in event ? [[event.kind, event.projection]] : [],
  );

describe('a snapshot projection', () => {
  it('stores the newest state with its job, incarnation and version', async () => {
    const backend = createTestBackend();

    await deliverEvents(backend, createConsumerHandler(backend, putEventId), events);

    expect(readRow(backend)).toEqual({
      ...key,
      id: third.id,
      _job: third.subject,
      _incarnation: third.incarnation,
      _version: third.version,
    });
  });

  it('keeps the newer state, and reports duplicate and stale events separately', async () => {
    const backend = createTestBackend();
    const handler = createConsumerHandler(backend, putEventId);

    expect(await deliverEvents(backend, handler, [second, second, first])).toEqual([
      true,
      true,
      true,
    ]);

    expect(readRow(backend)).toMatchObject({ id: second.id });
    expect(getProjectionEvents(backend)).toEqual([
      ['event-duplicate', 'shelf'],
      ['event-stale', 'shelf'],
    ]);
  });

  it('accepts the low versions of a job that was deleted and created again', async () => {
    const backend = createTestBackend();
    const [recreated] = getEnvelopes(createCopyJobRow('a', { events: 1, incarnation: '01B' })) as [
      Envelope,
    ];
    const handler = createConsumerHandler(backend, putEventId);

    await deliverEvents(backend, handler, [third, recreated, third]);

    expect(readRow(backend)).toMatchObject({ id: recreated.id, _incarnation: '01B', _version: 2 });
  });

  it('leaves a tombstone that only a newer event can replace', async () => {
    const backend = createTestBackend();
    const handler = createConsumerHandler(backend, (id) =>
      id === second.id ? { kind: 'remove', key } : putEventId(id),
    );

    await deliverEvents(backend, handler, [second, first]);

    const ttl = Math.ceil((backend.clock.now() + durations.recordRetention) / 1_000);
    expect(readRow(backend)).toMatchObject({ _removed: true, _version: second.version, ttl });
    expect(readRow(backend)).not.toHaveProperty('id');

    await deliverEvents(backend, handler, [third]);

    expect(readRow(backend)).toMatchObject({ id: third.id });
    expect(readRow(backend)).not.toHaveProperty('_removed');
    expect(readRow(backend)).not.toHaveProperty('ttl');
  });

  it('writes nothing for a skipped event', async () => {
    const backend = createTestBackend();

    expect(
      await deliverEvents(
        backend,
        createConsumerHandler(backend, () => ({ kind: 'skip' })),
        [first],
      ),
    ).toEqual([true]);
    expect(backend.store.rawRows('own')).toEqual([]);
  });

  it.each([
    ['with the same version', '01A', 1],
    ['with a newer version', '01A', 3],
    ['with a newer incarnation', '01B', 1],
  ])(
    'does not let another job %s overwrite a row, and names both jobs',
    async (_, incarnation, events) => {
      const backend = createTestBackend();
      const other = getEnvelopes(createCopyJobRow('b', { events, incarnation })).at(-1) as Envelope;

      await deliverEvents(backend, createConsumerHandler(backend, putEventId), [first, other]);

      expect(getDeadLetterCodes(backend)).toEqual(['projection-key-shared']);
      expect(backend.telemetry.at(-1)).toMatchObject({
        failure: { facts: { job: other.subject, owner: first.subject } },
      });
      expect(readRow(backend)).toMatchObject({ id: first.id });
    },
  );

  it('does not overwrite a row that no projection wrote', async () => {
    const backend = createTestBackend();
    await backend.store.commit([{ table: 'own', key, when: [], kind: 'put', fields: { mine: 1 } }]);

    await deliverEvents(backend, createConsumerHandler(backend, putEventId), [first]);

    expect(getDeadLetterCodes(backend)).toEqual(['projection-key-shared']);
    expect(readRow(backend)).toEqual({ ...key, mine: 1 });
  });

  it.each(['_job', '_incarnation', '_version', '_removed'])(
    'rejects the reserved field %s',
    async (field) => {
      const backend = createTestBackend();
      const handler = createConsumerHandler(backend, () => ({
        kind: 'put',
        key,
        fields: { [field]: 1 },
      }));

      await deliverEvents(backend, handler, [first]);

      expect(getDeadLetterCodes(backend)).toEqual(['projection-field-reserved']);
    },
  );

  it.each([
    ['nothing', undefined],
    ['another kind', { kind: 'add', key, add: { n: 1 } }],
    ['no key', { kind: 'put', fields: {} }],
    ['an empty key', { kind: 'put', key: { pk: '', sk: 'row' }, fields: {} }],
    ['an empty sort key', { kind: 'remove', key: { pk: 'a', sk: '' } }],
  ])('rejects an invalid change: %s', async (_, change) => {
    const backend = createTestBackend();

    await deliverEvents(
      backend,
      createConsumerHandler(backend, () => change as never),
      [first],
    );

    expect(getDeadLetterCodes(backend)).toEqual(['projection-change-invalid']);
    expect(backend.store.rawRows('own')).toEqual([]);
  });

  it.each([
    ['a # in the name', { name: 'a#b' }],
    ['no table', { table: '' }],
    ['a table of lanekeeper, which its role may not write', { table: 'messages' }],
    ['no change function', { change: 1 }],
  ])('rejects a definition with %s', (_, overrides) => {
    const defaults = { events: copyJob, name: 'a', table: 't', change: () => ({ kind: 'skip' }) };

    expect(() => snapshotProjection({ ...defaults, ...overrides } as never)).toThrow(
      expect.objectContaining({ code: 'setting-invalid' }),
    );
  });
});
