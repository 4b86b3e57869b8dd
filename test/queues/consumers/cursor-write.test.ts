import { describe, expect, it } from 'vitest';
import { resolveTable } from '../../../lib/core/ports/table.ts';
import { MemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import {
  buildCursorWrite,
  cursorKey,
  parseCursorSequence,
} from '../../../lib/queues/consumers/delta-projection.ts';
import { guardContract } from '../../support/contract/guard.contract.ts';
import { incarnation, queuedJob, testTime } from '../../support/job-rows.ts';

const job = queuedJob().id;
const delta = { name: 'totals', cursorTable: resolveTable('read') };
const range = (firstSequence: number, lastSequence = firstSequence) => ({
  job,
  incarnation,
  firstSequence,
  lastSequence,
});

guardContract('creating a cursor', {
  write: () => buildCursorWrite(delta, range(1), testTime(0)),
  on: [undefined],
  refused: { next: { _sequence: 1 } },
});
guardContract('moving a cursor', {
  write: () => buildCursorWrite(delta, range(4), testTime(0)),
  on: [{ _sequence: 3 }],
  refused: { next: { _sequence: 4 } },
});

describe('a cursor', () => {
  it('stores the last sequence number per projection, job and incarnation', async () => {
    const store = new MemoryStore({ read: {} });

    await store.commit([buildCursorWrite(delta, range(1, 2), testTime(7))]);

    const row = store.peek('read', cursorKey(delta, job, incarnation));
    expect(row).toEqual({
      pk: `cursor#totals#${job}#${incarnation}`,
      sk: 'cursor',
      _sequence: 2,
      _updatedAt: testTime(7),
    });
    expect([parseCursorSequence(undefined), parseCursorSequence(row)]).toEqual([0, 2]);
  });

  it('has no sort key if its table has none', () => {
    const cursorTable = resolveTable({
      name: 'read',
      partitionKey: { name: 'pk', type: 'string' },
    });

    expect(cursorKey({ ...delta, cursorTable }, job, incarnation)).toEqual({
      pk: `cursor#totals#${job}#${incarnation}`,
    });
  });
});
