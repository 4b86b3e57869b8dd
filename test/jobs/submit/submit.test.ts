import { describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs } from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  createUnreliableStore,
} from '../../support/count-job.ts';

const job = countJob(completeWithInput);
const request = { key: 'a', input: { n: 1 } };
const id = createJobId('count', 'a');

async function submitOnce() {
  const backend = createTestBackend();
  const jobs = createJobs(backend);
  return { backend, jobs, first: await jobs.submit(job, request) };
}

describe('a submission', () => {
  it('creates a queued row that calls the relay and stays due until the job runs', async () => {
    const { backend, first } = await submitOnce();

    expect(first.created).toBe(true);
    expect(backend.storedJob('count', 'a')).toMatchObject({
      status: 'queued',
      generation: 0,
      version: 1,
      queuedVersion: 1,
      events: [],
      needsRelay: true,
      dueKey: expect.stringMatching(/^run#count#\d$/),
    });
  });

  it('has created the job if it finds its own row after a lost response', async () => {
    const backend = createTestBackend();
    let sends = 0;
    const store = createUnreliableStore(backend.store, () =>
      ++sends === 1 ? 'response-lost' : 'arrives',
    );

    const result = await advanceUntilSettled(
      backend,
      createJobs({ ...backend, store }).submit(job, request),
    );

    expect([result.created, sends]).toEqual([true, 2]);
  });

  it('returns the job of an earlier submission with the same input', async () => {
    const { backend, jobs, first } = await submitOnce();
    const row = backend.storedJob('count', 'a');

    expect(await jobs.submit(job, request)).toEqual({ ...first, created: false });
    expect(backend.storedJob('count', 'a')).toEqual(row);
  });

  it('conflicts with an earlier submission that has a different input', async () => {
    const { jobs } = await submitOnce();

    await expect(jobs.submit(job, { ...request, input: { n: 2 } })).rejects.toMatchObject({
      code: 'job-key-conflict',
      facts: { job: id },
    });
  });

  it('throws newer-schema if a newer deployment wrote the row', async () => {
    const { backend, jobs } = await submitOnce();
    await backend.store.commit([
      { table: 'jobs', key: jobRowKey(id), when: [], kind: 'update', set: { schema: 2 } },
    ]);

    await expect(jobs.submit(job, request)).rejects.toMatchObject({ code: 'newer-schema' });
  });

  it('throws submit-unconfirmed if DynamoDB did not respond', async () => {
    const backend = createTestBackend();
    const store = createUnreliableStore(backend.store, () => 'request-lost');
    const submission = createJobs({ ...backend, store })
      .submit(job, request)
      .catch((error) => error);

    expect(await advanceUntilSettled(backend, submission)).toMatchObject({
      code: 'submit-unconfirmed',
    });
  });
});
