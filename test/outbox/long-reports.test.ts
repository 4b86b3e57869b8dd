import { describe, expect, it } from 'vitest';
import { rebuildProjections, replayEvents } from '../../lib/backend/index.ts';
import { createTestBackend, type TestBackend } from '../support/backend.ts';
import { createCopyJobRow, statesProjection, storeJobs } from '../support/copy-job.ts';
import { advanceUntilSettled } from '../support/count-job.ts';

describe('a replay', () => {
  it('gives up once it could not send a thousand events', async () => {
    const backend = createTestBackend();
    for (let i = 0; i < 200; i++) await storeJobs(backend, createCopyJobRow(`${i}`));
    backend.sender.send = async (_, messages) =>
      messages.map(() => ({ kind: 'outage', reason: 'throttled' }));

    const report = await advanceUntilSettled(
      backend,
      replayEvents(backend, { since: '1970-01-01T00:00Z' }),
    );

    expect(report).toMatchObject({ events: 1_200, sent: 0, erased: 0, unsent: { length: 1_000 } });
  });
});

describe('more than a thousand jobs that no longer have their events', () => {
  async function storeTrimmedJobs(): Promise<TestBackend> {
    const backend = createTestBackend();
    for (let i = 0; i < 1_001; i++)
      await storeJobs(backend, createCopyJobRow(`${i}`, { events: 1, first: 2 }));
    return backend;
  }

  it('are not all listed by a replay', async () => {
    const report = await replayEvents(await storeTrimmedJobs(), { since: '1970-01-01T00:00Z' });

    expect(report.incomplete).toHaveLength(1_000);
  });

  it('are listed by several calls of a rebuild', async () => {
    const backend = await storeTrimmedJobs();

    const { incomplete, next } = await rebuildProjections([statesProjection()], backend);
    const rest = await rebuildProjections([statesProjection()], backend, next && { cursor: next });

    expect([incomplete.length, rest.incomplete.length, rest.next]).toEqual([1_000, 1, undefined]);
  });
});
