import { describe, expect, it } from 'vitest';
import { rebuildProjections } from '../../lib/backend/index.ts';
import type { RebuildCursor } from '../../lib/consumers/rebuild.ts';
import { createHandler } from '../../lib/definitions/create-handler.ts';
import { defineConsumer, seconds, snapshotProjection } from '../../lib/index.ts';
import { createJobId } from '../../lib/jobs/job-row.ts';
import { createTestBackend, type TestBackend } from '../support/backend.ts';
import {
  copyJob,
  createCopyJobRow,
  deliverEvents,
  getEnvelopes,
  statesProjection,
  storeJobs,
  sumsProjection,
} from '../support/copy-job.ts';

const readSum = (backend: TestBackend) =>
  backend.store.peek('own', { pk: 'sum', sk: 'row' })?.['worth'];
const readState = (backend: TestBackend, id: string) =>
  backend.store.peek('own', { pk: id, sk: 'row' });

describe('a rebuild', () => {
  it('produces the same rows as live events', async () => {
    const backend = createTestBackend();
    const jobs = [
      createCopyJobRow('a'),
      createCopyJobRow('b', { events: 2 }),
      createCopyJobRow('c', { events: 0 }),
    ];
    await storeJobs(backend, ...jobs);

    const result = await rebuildProjections([statesProjection(), sumsProjection('block')], backend);

    expect(result).toEqual({ jobs: 3, incomplete: [], next: undefined });
    expect(readSum(backend)).toBe(63 + 3);
    expect(readState(backend, jobs[0]?.id ?? '')).toMatchObject({
      id: getEnvelopes(createCopyJobRow('a'))[5]?.id,
    });
    expect(readState(backend, jobs[2]?.id ?? '')).toBeUndefined();
  });

  it('continues after the events that a delta has applied, and changes nothing the second time', async () => {
    const backend = createTestBackend();
    await storeJobs(backend, createCopyJobRow('a'));
    const live = createHandler(
      defineConsumer({ name: 'c', events: copyJob, projections: [sumsProjection('block')] }),
      backend,
    );
    await deliverEvents(backend, live, getEnvelopes(createCopyJobRow('a')).slice(0, 2));

    for (let i = 0; i < 2; i++)
      await rebuildProjections([statesProjection(), sumsProjection('block')], backend);

    expect(readSum(backend)).toBe(63);
    expect(backend.kinds().filter((kind) => kind.startsWith('gap'))).toEqual([]);
  });

  it('applies the newest event that a snapshot does not skip', async () => {
    const backend = createTestBackend();
    const job = createCopyJobRow('a');
    await storeJobs(backend, job);
    const key = { pk: 'shelf', sk: 'row' };
    const snapshot = snapshotProjection({
      events: copyJob,
      name: 'shelf',
      table: 'own',
      change: ({ id, sequence }) =>
        sequence > 4 ? { kind: 'skip' } : { kind: 'put', key, fields: { id } },
    });

    await rebuildProjections([snapshot], backend);

    expect(backend.store.peek('own', key)).toMatchObject({ id: getEnvelopes(job)[3]?.id });
  });

  it('stops at its time limit, and continues after the last job', async () => {
    const backend = createTestBackend();
    const names = ['a', 'b', 'c', 'd', 'e'];
    await storeJobs(backend, ...names.map((name) => createCopyJobRow(name, { events: 1 })));
    const cursors: (RebuildCursor | undefined)[] = [];
    let cursor: RebuildCursor | undefined = { segment: 0, totalSegments: 1 };
    while (cursor !== undefined) {
      const result = await rebuildProjections([sumsProjection()], backend, {
        cursor,
        timeLimit: seconds(0),
      });
      cursors.push(result.next);
      cursor = result.next;
    }

    expect(cursors.map((position) => position?.after !== undefined)).toEqual([
      ...names.map(() => true),
      false,
    ]);
    expect(readSum(backend)).toBe(5);
  });

  it('reads each job in exactly one segment', async () => {
    const backend = createTestBackend();
    const names = Array.from({ length: 20 }, (_, i) => `job-${i}`);
    await storeJobs(backend, ...names.map((name) => createCopyJobRow(name, { events: 1 })));
    const counts: number[] = [];
    for (const segment of [0, 1, 2])
      counts.push(
        (
          await rebuildProjections([sumsProjection()], backend, {
            cursor: { segment, totalSegments: 3 },
          })
        ).jobs,
      );

    expect(counts.reduce((a, b) => a + b)).toBe(20);
    expect(counts.every((count) => count < 20)).toBe(true);
    expect(readSum(backend)).toBe(20);
  });

  it('lists the jobs whose events are missing, and adds nothing for them', async () => {
    const backend = createTestBackend();
    const trimmed = createCopyJobRow('a', { first: 3 });
    const newer = createCopyJobRow('b', { schema: 9 });
    const complete = createCopyJobRow('c', { events: 1 });
    const erased = { ...createCopyJobRow('d', { events: 2 }), events: [] };
    await storeJobs(backend, trimmed, newer, complete, erased);

    const { incomplete } = await rebuildProjections([sumsProjection()], backend);

    expect(new Set(incomplete)).toEqual(new Set([trimmed.id, newer.id, erased.id]));
    expect(readSum(backend)).toBe(1);
  });

  it('does not list jobs that a delta has not selected', async () => {
    const backend = createTestBackend();
    const id = createJobId('other', 'a');
    await storeJobs(backend, {
      ...createCopyJobRow('a', { events: 2 }),
      events: [],
      id,
      kind: 'other',
    });

    expect(await rebuildProjections([sumsProjection()], backend)).toMatchObject({
      jobs: 1,
      incomplete: [],
    });
  });

  it('writes nothing after its scope has closed', async () => {
    const backend = createTestBackend();
    await storeJobs(backend, createCopyJobRow('a'));

    const rebuild = rebuildProjections([sumsProjection()], backend, {
      scope: { isOpen: () => false },
    });

    await expect(rebuild).rejects.toMatchObject({ code: 'invocation-over' });
    expect(backend.store.all('own')).toEqual([]);
  });

  it.each([
    { segment: 1, totalSegments: 1 },
    { segment: -1, totalSegments: 1 },
    { segment: 0.5, totalSegments: 1 },
    { segment: 0, totalSegments: 0 },
  ])('rejects the invalid cursor %j', async (cursor) => {
    await expect(
      rebuildProjections([sumsProjection()], createTestBackend(), { cursor }),
    ).rejects.toMatchObject({
      code: 'setting-invalid',
    });
  });

  it('rejects an unknown table', async () => {
    await expect(
      rebuildProjections([sumsProjection('fill', 'none')], createTestBackend()),
    ).rejects.toMatchObject({
      code: 'table-unknown',
    });
  });
});
