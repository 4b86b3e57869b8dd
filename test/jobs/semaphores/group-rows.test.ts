import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { isJobRow } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { replayEvents } from '../../../lib/jobs/outbox/replay.ts';
import { createTestBackend } from '../../support/backend.ts';

const grouped = defineJob({
  name: 'grouped',
  input: v.object({ secret: v.string() }),
  group: () => 'G',
  run: async () => {},
});

/** The first job gets the group lock, and the second joins the group's waiting list. */
async function submitTwoJobs() {
  const backend = createTestBackend();
  for (const key of ['a', 'b'])
    await createJobs(backend).submit(grouped, { key, input: { secret: 'a person’s input' } });
  const semaphoreRows = backend.store.rawRows('jobs').filter((row) => !isJobRow(row));
  expect(semaphoreRows).toHaveLength(3);
  return { backend, semaphoreRows };
}

describe('the rows of a group’s semaphore', () => {
  it('are skipped by a replay', async () => {
    const { backend } = await submitTwoJobs();

    const report = await replayEvents(backend, { since: '1970-01-01T00:00Z' });

    expect(report).toMatchObject({ unreadable: 0, incomplete: [] });
  });

  it('hold no input', async () => {
    const { semaphoreRows } = await submitTwoJobs();

    expect(JSON.stringify(semaphoreRows)).not.toContain('person');
  });
});
