import { describe, expect, it } from 'vitest';
import type { Row } from '../../../lib/core/ports/store.ts';
import { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import {
  buildSnapshotWrite,
  explainRowConflict,
} from '../../../lib/queues/consumers/snapshot-projection.ts';
import { guardContract } from '../../support/contract/guard.contract.ts';
import { queuedJob, testTime } from '../../support/job-rows.ts';

const job = queuedJob().id;
const jobVersion = { job, incarnation: 'B', version: 5 };
const row = (overrides: Row = {}): Row => ({
  _job: job,
  _incarnation: 'B',
  _version: 4,
  ...overrides,
});
const location = { table: 'read', key: { pk: 'export-1', sk: 'row' } };
const change = { kind: 'put', key: location.key, fields: { rows: 7 } } as const;

guardContract('a snapshot', {
  write: () => buildSnapshotWrite('read', change, jobVersion, testTime(0)),
  on: [undefined, row(), row({ _incarnation: 'A', _version: 9 })],
  refused: {
    newer: row({ _version: 5 }),
    new: row({ _version: 5 }),
    job: row({ _job: 'another' }),
    incarnation: row({ _incarnation: 'C' }),
    version: row({ _version: 5 }),
  },
});

describe('the write of a snapshot', () => {
  const commitOnRow = async (overrides: Row) => {
    const store = new MemoryStore({ read: {} });
    await store.commit([{ ...location, when: [], kind: 'put', fields: row(overrides) }]);
    const { kind } = await store.commit([
      buildSnapshotWrite('read', change, jobVersion, testTime(0)),
    ]);
    return { kind, row: store.peek('read', location.key) };
  };

  it.each<[string, Row, object]>([
    ['the same version', { _version: 5 }, { kind: 'duplicate' }],
    ['a newer version', { _version: 6 }, { kind: 'stale' }],
    [
      'a newer incarnation with a lower version',
      { _incarnation: 'C', _version: 1 },
      { kind: 'stale' },
    ],
    ['another job', { _job: 'another', _version: 1 }, { kind: 'shared', owner: 'another' }],
    [
      'an older incarnation of another job',
      { _job: 'another', _incarnation: 'A' },
      { kind: 'shared', owner: 'another' },
    ],
    ['no job', { _job: undefined }, { kind: 'shared', owner: undefined }],
  ])('is refused if the row has %s', async (_, overrides, conflict) => {
    const { kind, row: stored } = await commitOnRow(overrides);

    expect(kind).toBe('refused');
    expect(explainRowConflict(stored ?? {}, jobVersion)).toEqual(conflict);
  });

  it('replaces all fields of the older row', async () => {
    const { row: stored } = await commitOnRow({ rows: 1, old: true });

    expect(stored).toEqual({ ...location.key, rows: 7, ...row({ _version: 5 }) });
  });

  it('leaves a tombstone for 36 days when it removes the row', async () => {
    const store = new MemoryStore({ read: {} });

    await store.commit([
      buildSnapshotWrite('read', { kind: 'remove', key: location.key }, jobVersion, testTime(0)),
    ]);

    expect(store.peek('read', location.key)).toEqual({
      ...location.key,
      ...row({ _version: 5 }),
      _removed: true,
      ttl: testTime(36 * 86_400_000) / 1_000,
    });
  });
});
