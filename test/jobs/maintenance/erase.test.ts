import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId, historyKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob, minutes, permanent } from '../../../lib/index.ts';
import { previewChange } from '../../../lib/jobs/client/operator-actions.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createContext, createTestBackend, type TestBackend } from '../../support/backend.ts';
import { advanceUntilSettled, createUnreliableStore, runRelay } from '../../support/count-job.ts';
import { advanceClock, deliverLastJobMessage, listKeys } from '../helpers.ts';

const padding = 'a person’s '.repeat(2_000);

const input = v.object({ end: v.string(), padding: v.string() });

const twoFileJob = defineJob({
  name: 'two',
  input,
  async run(job) {
    const one = await job.writeFile('one', padding, { contentType: 'text/plain' });
    await job.writeFile('two', padding, { contentType: 'text/plain' });
    if (job.input.end === 'fails') throw permanent('requested', 'a person’s name');
    return job.complete({ file: one, output: { name: 'a person’s name' } });
  },
});

const id = createJobId('two', 'a');
const options = { reason: 'request 7' };

async function runToEnd(end = 'succeeds'): Promise<TestBackend> {
  const backend = createTestBackend();
  await createJobs(backend).submit(twoFileJob, { key: 'a', input: { end, padding } });

  await deliverLastJobMessage(backend, twoFileJob);
  await runRelay(backend);
  return backend;
}

/** Returns the backend of a caller whom the bucket policy does not allow to delete. */
const denyDeletes = (backend: TestBackend): TestBackend => ({
  ...backend,
  bucket: Object.assign(Object.create(backend.bucket), {
    list: (prefix: string) => backend.bucket.list(prefix),
    delete: () => Promise.reject(Object.assign(new Error('no'), { name: 'AccessDenied' })),
  }),
});

describe('erasing a job', () => {
  it('ends the day for which jobs.erase keeps the files', async () => {
    const backend = await runToEnd();
    await createJobs(backend).erase(twoFileJob, 'a');
    await runRelay(backend);

    const erased = await eraseJob(denyDeletes(backend), id, options);
    await runRelay(backend);
    advanceClock(backend, minutes(30));
    await sweepHandler(backend)({}, createContext(backend));

    expect(erased).toMatchObject({ kind: 'already', left: 3 });
    expect(backend.job('two', 'a')).toMatchObject({ eraseReason: 'request 7' });
    expect(await listKeys(backend.bucket, '')).toEqual([]);
  });

  it('refuses a child whose parent needs it, also in a dry run', async () => {
    const parent = defineJob({
      name: 'parent',
      input,
      uses: [twoFileJob],
      run: (job) => job.call('child', twoFileJob, { key: 'a', input: job.input }),
    });
    await using local = await startLocal({ jobs: [parent, twoFileJob] });
    await local.jobs.submit(parent, { key: 'a', input: { end: 'fails', padding: '' } });
    await local.runUntilIdle();

    const refusal = { code: 'job-needed-by-parent' };
    const action = { kind: 'erase', ...options } as const;
    await expect(previewChange(local.backend, id, action)).rejects.toMatchObject(refusal);
    await expect(eraseJob(local.backend, id, options)).rejects.toMatchObject(refusal);
  });

  it.each(['succeeds', 'fails'])('removes all personal data of a job that %s', async (end) => {
    const backend = await runToEnd(end);
    const { status, lastEvent, incarnation } = backend.job('two', 'a');

    const erased = await eraseJob(backend, id, options);

    expect(erased).toEqual({ kind: 'changed', objects: 3, left: 0, rows: end === 'fails' ? 1 : 0 });
    expect(await listKeys(backend.bucket, '')).toEqual([]);
    for (const table of ['jobs', 'messages'])
      expect(JSON.stringify(backend.store.rawRows(table))).not.toContain('person');
    expect(backend.job('two', 'a')).toMatchObject({
      id,
      name: 'two',
      status,
      lastEvent,
      incarnation,
      generation: 1,
      version: 4,
      events: [],
      eraseReason: 'request 7',
    });
  });

  it('publishes no event', async () => {
    const backend = await runToEnd();
    const before = (await runRelay(backend)).length;

    await eraseJob(backend, id, options);

    expect(await runRelay(backend)).toHaveLength(before);
  });

  it('shows it as erased to callers who read, retry or submit it', async () => {
    const backend = await runToEnd('fails');
    await eraseJob(backend, id, options);
    const jobs = createJobs(backend);

    const submitted = await jobs.submit(twoFileJob, { key: 'a', input: { end: '', padding: '' } });

    expect(await jobs.get(twoFileJob, 'a')).toMatchObject({
      status: 'erased',
      finalStatus: 'failed',
    });
    expect(submitted).toMatchObject({ created: false, status: 'erased' });
    await expect(jobs.retry(twoFileJob, 'a')).rejects.toMatchObject({ code: 'job-ended' });
  });

  it('keeps a duplicate job message from running it again', async () => {
    const backend = await runToEnd();
    await eraseJob(backend, id, options);

    const response = await deliverLastJobMessage(backend, twoFileJob);

    expect(response).toEqual({ batchItemFailures: [] });
    expect(await listKeys(backend.bucket, '')).toEqual([]);
  });

  it('leaves objects to the sweeper if it may not delete them', async () => {
    const backend = await runToEnd();

    const erased = await eraseJob(denyDeletes(backend), id, options);
    await runRelay(backend);
    advanceClock(backend, minutes(20));
    await sweepHandler(backend)({}, createContext(backend));

    expect(erased).toEqual({ kind: 'changed', objects: 0, left: 3, rows: 0 });
    expect(await listKeys(backend.bucket, '')).toEqual([]);
  });

  it('again deletes the objects that an interrupted erase left', async () => {
    const backend = await runToEnd();
    const broken = denyDeletes(backend);
    broken.bucket.delete = () => Promise.reject(new Error('the connection broke'));

    await expect(eraseJob(broken, id, options)).rejects.toThrow('the connection broke');

    expect(await eraseJob(backend, id, { reason: 'again' })).toMatchObject({
      kind: 'already',
      objects: 3,
      left: 0,
    });
    expect(backend.job('two', 'a')).toMatchObject({ eraseReason: 'request 7', version: 4 });
  });

  it('fails if DynamoDB does not confirm that a related row is deleted', async () => {
    const backend = await runToEnd();
    const key = { pk: historyKey(id), sk: 'refused#attempt' };
    await backend.store.commit([{ table: 'messages', key, when: [], kind: 'put', fields: {} }]);
    const store = createUnreliableStore(backend.store, ([write]) =>
      write?.kind === 'delete' ? 'request-lost' : 'arrives',
    );

    const error = await advanceUntilSettled(
      backend,
      eraseJob({ ...backend, store }, id, options).catch(String),
    );

    expect(error).toContain('DynamoDB did not respond');
    expect(await eraseJob(backend, id, options)).toMatchObject({ kind: 'already', rows: 1 });
  });

  it('reports its own change if the response is lost', async () => {
    const backend = await runToEnd();
    let commits = 0;
    const store = createUnreliableStore(backend.store, () =>
      ++commits === 1 ? 'response-lost' : 'arrives',
    );

    const erased = await advanceUntilSettled(backend, eraseJob({ ...backend, store }, id, options));

    expect(erased.kind).toBe('changed');
  });

  it('is refused until its event is published', async () => {
    const backend = createTestBackend();
    await createJobs(backend).submit(twoFileJob, { key: 'a', input: { end: '', padding: '' } });
    await deliverLastJobMessage(backend, twoFileJob);

    await expect(eraseJob(backend, id, options)).rejects.toMatchObject({
      code: 'events-unpublished',
    });
    expect(await runRelay(backend)).toMatchObject([{ type: 'two.succeeded' }]);
    expect(await eraseJob(backend, id, options)).toMatchObject({ kind: 'changed' });
  });

  it('is refused if it has not ended, and reports a missing job', async () => {
    const backend = createTestBackend();
    await createJobs(backend).submit(twoFileJob, { key: 'a', input: { end: '', padding: '' } });

    await expect(eraseJob(backend, id, options)).rejects.toMatchObject({ code: 'job-unfinished' });
    expect(await eraseJob(backend, createJobId('two', 'b'), options)).toEqual({ kind: 'missing' });
    expect(backend.job('two', 'a')).toMatchObject({ status: 'queued', version: 1 });
  });
});
