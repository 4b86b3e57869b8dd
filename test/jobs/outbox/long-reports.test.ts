import { describe, expect, it } from 'vitest';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { createTestBackend } from '../../support/backend.ts';
import { createCopyJobRow, storeJobs } from '../../support/copy-job.ts';
import { advanceUntilSettled } from '../../support/count-job.ts';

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

  it('lists at most a thousand jobs that no longer have their events', async () => {
    const backend = createTestBackend();
    for (let i = 0; i < 1_001; i++)
      await storeJobs(backend, createCopyJobRow(`${i}`, { events: 1, first: 2 }));

    const report = await replayEvents(backend, { since: '1970-01-01T00:00Z' });

    expect(report.incomplete).toHaveLength(1_000);
  });
});
