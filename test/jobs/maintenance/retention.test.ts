import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import {
  createJobs,
  type Duration,
  days,
  defineJob,
  hours,
  type JobSettings,
  permanent,
  seconds,
} from '../../../lib/index.ts';
import { describeJobs } from '../../../lib/jobs/definition/deployed-jobs.ts';
import { dueIn } from '../../../lib/jobs/engine/due.ts';
import { buildRefusalWrite } from '../../../lib/jobs/engine/history.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { buildExpiryWrite } from '../../../lib/jobs/maintenance/retention.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import type { JobRow, RunningJob } from '../../../lib/jobs/row/job-row.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { readRefusedWrites } from '../../../lib/tools/operations/jobs/history.ts';
import { createContext, createTestBackend } from '../../support/backend.ts';
import { advanceUntilSettled, runRelay } from '../../support/count-job.ts';
import { getFile } from '../../support/job-file.ts';
import { prepareSubmission } from '../../support/submissions.ts';
import { advanceClock, deliverLastJobMessage, listKeys } from '../helpers.ts';

const defineReport = (settings: Partial<JobSettings<string, string, string, undefined>> = {}) =>
  defineJob({
    name: 'report',
    input: v.string(),
    retention: days(3),
    async run(job) {
      if (job.input.startsWith('waits')) await job.sleep('pause', days(10));
      if (job.input !== 'fails')
        return job.complete({
          file: await job.writeFile('a.txt', 'text', { contentType: 'text/plain' }),
        });
      await job.step('large', async () => largeInput);
      throw permanent('requested', 'the input requested a failure');
    },
    ...settings,
  });

const report = defineReport();
const id = createJobId('report', 'a');
const largeInput = 'x'.repeat(20_000);

describe('a job with a retention', () => {
  it.each([
    ['succeeded', 'works', 1],
    ['failed', 'fails', 1],
    ['cancelled', `waits ${largeInput}`, 0],
  ])('is deleted with its objects that long after it has %s', async (status, input, objects) => {
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.submit(report, { key: 'a', input });
    await local.runUntilIdle();
    if (status === 'cancelled') await local.jobs.cancel(report, 'a');

    await local.clock.advance(hours(71));
    expect(await local.jobs.get(report, 'a')).toMatchObject({ status });
    expect(await listKeys(local.backend.bucket)).toHaveLength(objects);
    await local.clock.advance(hours(3));

    expect(await local.jobs.get(report, 'a')).toBeUndefined();
    expect(await listKeys(local.backend.bucket, '')).toEqual([]);
    expect(local.events(report)).toMatchObject([{ type: `report.${status}` }]);
    expect(local.telemetry('jobs-deleted')).toMatchObject([{ count: 1 }]);
    expect(local.telemetry('leftover-files-deleted')).toEqual([]);
  });

  it('stays while it waits, and counts again from the end of a retry', async () => {
    await using local = await startLocal({ jobs: [report] });
    for (const key of ['waits', 'fails']) await local.jobs.submit(report, { key, input: key });
    await local.clock.advance(days(2));
    await local.jobs.retry(report, 'fails');
    await local.clock.advance(days(2));

    expect(await local.jobs.get(report, 'waits')).toMatchObject({ status: 'waiting' });
    expect(await local.jobs.get(report, 'fails')).toMatchObject({ status: 'failed' });
  });

  it.each(['retry', 'cancel', 'erase'] as const)(
    'outlives a reindex and its parent after an unexpected failure, until "jobs %s"',
    async (action) => {
      const buggy = defineReport({
        retry: { maxAttempts: 1 },
        async run(job) {
          if (job.generation === 1) throw new TypeError('a bug');
        },
      });
      const parent = defineJob({
        name: 'parent',
        input: v.null(),
        retention: days(1),
        uses: [buggy],
        async run(job) {
          await job.all('reports', buggy, [{ key: 'a', input: '' }], { allowFailures: true });
        },
      });
      await using local = await startLocal({ jobs: [parent, buggy] });
      await local.jobs.submit(parent, { key: 'p', input: null });
      await local.clock.advance(days(4));
      expect(await reindexJobs(local.backend)).toMatchObject({ jobs: 1, updatedJobs: 0 });
      expect(await local.jobs.get(buggy, 'a')).toMatchObject({ status: 'failed' });

      if (action === 'erase') await eraseJob(local.backend, id, { reason: 'requested' });
      else await local.jobs[action](buggy, 'a');
      await local.clock.advance(days(4));

      for await (const { pk } of local.backend.store.scan('jobs')) expect.fail(`${pk} is left`);
    },
  );

  it('frees its key for a new job, whose event has another id', async () => {
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.submit(report, { key: 'a', input: 'first' });
    await local.clock.advance(days(4));

    const { created } = await local.jobs.submit(report, { key: 'a', input: 'second' });
    await local.runUntilIdle();

    expect(created).toBe(true);
    expect(new Set(local.events(report).map((event) => event.id)).size).toBe(2);
  });

  it('leaves its group in order for later jobs', async () => {
    const ordered = defineReport({ group: () => 'A' });
    await using local = await startLocal({ jobs: [ordered] });
    for (const keys of [
      ['a', 'b'],
      ['c', 'd'],
    ]) {
      for (const key of keys) await local.jobs.submit(ordered, { key, input: '' });
      await local.clock.advance(days(4));
    }

    expect(await local.jobs.list(ordered).toArray()).toEqual([]);
    expect(local.events(ordered).map(({ job }) => job.key)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('leaves its limit and the other jobs of its shared queue intact', async () => {
    const limited = defineReport({
      sharedQueue: 'small',
      limit: { rate: { count: 1, per: hours(1) } },
    });
    const longer = defineReport({ sharedQueue: 'small', name: 'report-all', retention: days(30) });
    await using local = await startLocal({ jobs: [limited, longer] });
    await local.jobs.submit(longer, { key: 'a', input: '' });

    for (const input of ['first', 'second']) {
      for (const key of ['a', 'b']) await local.jobs.submit(limited, { key, input });
      await local.clock.advance(days(4));
    }

    expect(local.events(limited)).toHaveLength(4);
    const keys = [];
    for await (const { pk, sk } of local.backend.store.scan('jobs'))
      if (!String(sk).startsWith('counter')) keys.push(pk);
    expect(keys).toEqual([jobRowKey(createJobId('report-all', 'a')).pk]);
    expect(await listKeys(local.backend.bucket)).toHaveLength(1);
  });

  it.each([hours(23), 0, 30, Number.NaN, Infinity])('refuses a retention of %s', (value) => {
    expect(() => defineReport({ retention: value as Duration })).toThrow(
      `must be at least days(1), got ${value} ms`,
    );
  });

  it('quotes a retention that is a string', () => {
    expect(() => defineReport({ retention: '30d' as never })).toThrow('got "30d". Leave it out');
  });

  it('refuses a schedule that could submit a run again after its job was deleted', async () => {
    const schedules = { nightly: { cron: '0 2 * * *', input: '', catchUp: days(4) } };

    await expect(startLocal({ jobs: [defineReport({ schedules })] })).rejects.toThrow(
      /catchUp of 345600 s.*retention of 259200 s/,
    );
  });
});

const createBackend = () => ({
  ...createTestBackend(),
  readDeployedJobs: async () => describeJobs([report]),
});

/** Leaves a job as a sweeper does that crashes right after it has marked the job as expired. */
async function createExpiredJob(input: string) {
  const backend = createBackend();
  const jobs = createJobs(backend);
  const readRow = () => backend.job('report', 'a') as unknown as JobRow;
  await jobs.submit(report, { key: 'a', input });
  await advanceUntilSettled(backend, deliverLastJobMessage(backend, report));
  await runRelay(backend);
  advanceClock(backend, days(3));
  await backend.store.commit([buildExpiryWrite(readRow(), backend.clock.now())]);
  const sweep = () => sweepHandler(backend)({}, createContext(backend));
  return { backend, jobs, readRow, sweep };
}

describe('an expired job', () => {
  it('counts as erased, so it is neither retried nor submitted again', async () => {
    const { jobs } = await createExpiredJob('fails');

    await expect(jobs.retry(report, 'a')).rejects.toMatchObject({ code: 'job-ended' });
    expect(await jobs.submit(report, { key: 'a', input: 'fails' })).toMatchObject({
      created: false,
      status: 'erased',
      finalStatus: 'failed',
    });
  });

  it('refuses another input, which would never run', async () => {
    const { jobs } = await createExpiredJob('works');

    await expect(jobs.submit(report, { key: 'a', input: 'other' })).rejects.toMatchObject({
      code: 'job-key-conflict',
    });
  });

  it('is deleted and counted although another shard of the index can’t be read', async () => {
    const { backend, sweep, readRow } = await createExpiredJob('works');
    const { dueKey } = readRow();
    const query = backend.store.query.bind(backend.store);
    vi.spyOn(backend.store, 'query').mockImplementation((table, range) => {
      if (range.pk !== dueKey) throw new Error('throttled');
      return query(table, range);
    });

    await expect(sweep()).rejects.toThrow('throttled');

    expect(backend.kinds()).toContain('jobs-deleted');
  });

  it('keeps its row until its objects are gone', async () => {
    const { backend, sweep } = await createExpiredJob('works');
    vi.spyOn(backend.bucket, 'delete').mockRejectedValueOnce(new Error('access denied'));

    expect(await sweep()).toMatchObject({ failed: 1, expired: 0 });
    expect(await sweep()).toMatchObject({ failed: 0, expired: 1 });
    expect(await listKeys(backend.bucket)).toEqual([]);
  });

  it('keeps its row if the sweeper runs out of time', async () => {
    const { backend, sweep, readRow } = await createExpiredJob(largeInput);
    const remove = backend.bucket.delete.bind(backend.bucket);
    vi.spyOn(backend.bucket, 'delete').mockImplementationOnce(async (...args) => {
      await remove(...args);
      advanceClock(backend, seconds(56));
    });

    expect(await sweep()).toMatchObject({ expired: 0 });
    expect(readRow()).toHaveProperty('expiredAt');
    expect(await sweep()).toMatchObject({ expired: 1 });
    expect(await listKeys(backend.bucket, '')).toEqual([]);
  });

  it('does not take the large input of a submission that commits after its deletion', async () => {
    const { backend, jobs, sweep } = await createExpiredJob(largeInput);
    const writes = await prepareSubmission(backend, report, { key: 'a', input: largeInput });
    expect(await sweep()).toMatchObject({ expired: 1 });

    await backend.store.commit(writes);
    await deliverLastJobMessage(backend, report);

    expect(await jobs.get(report, 'a')).toMatchObject({ status: 'succeeded' });
  });

  it('is still deleted if an operator erases it', async () => {
    const { backend, sweep } = await createExpiredJob('works');

    expect(await eraseJob(backend, id, { reason: 'requested' })).toEqual({
      kind: 'already',
      objects: 1,
      left: 0,
      rows: 0,
    });
    expect(await sweep()).toMatchObject({ expired: 1 });
  });

  it.each([
    ['small', 'works', 1],
    ['large', largeInput, 2],
  ])(
    'takes nothing from the key’s next job with a %s input if a sweeper is late',
    async (_, input, objects) => {
      const { backend, jobs, sweep } = await createExpiredJob('works');
      const read = backend.store.read.bind(backend.store);
      vi.spyOn(backend.store, 'read').mockImplementationOnce(async (...args) => {
        const outdatedRow = await read(...args);
        await sweep();
        await jobs.submit(report, { key: 'a', input });
        await deliverLastJobMessage(backend, report);
        return outdatedRow;
      });

      expect(await sweep()).toMatchObject({ expired: 0, failed: 0 });

      expect(await getFile(jobs, report, 'a')).toBeDefined();
      expect(await listKeys(backend.bucket, '')).toHaveLength(objects);
    },
  );

  it('leaves no refused writes in the history of the key’s next job', async () => {
    const { backend, jobs, readRow, sweep } = await createExpiredJob('works');
    const superseded = {
      kind: 'superseded',
      cause: 'attempt-ended',
      currentGeneration: 2,
    } as const;
    const details = { action: 'complete', time: backend.clock.now() } as const;
    await backend.store.commit([buildRefusalWrite(readRow() as RunningJob, superseded, details)]);
    const readRefused = () => readRefusedWrites(backend.store, readRow() as RunningJob);
    expect(await readRefused()).toMatchObject({ kind: 'read', value: { length: 1 } });
    await sweep();

    await jobs.submit(report, { key: 'a', input: 'works' });

    expect(await readRefused()).toEqual({ kind: 'read', value: [] });
  });

  it('does not run again for a late job message', async () => {
    const { backend, sweep } = await createExpiredJob('works');
    await sweep();

    expect(await deliverLastJobMessage(backend, report)).toEqual({ batchItemFailures: [] });
    expect(backend.store.rawRows('jobs')).toEqual([]);
    expect(backend.kinds()).toContain('job-message-ignored');
  });
});

describe('a sweeper that is behind', () => {
  const note = defineReport({ name: 'note', run: async () => {} });

  async function endBoth() {
    const readDeployedJobs = async () => describeJobs([report, note]);
    const backend = { ...createTestBackend(), readDeployedJobs };
    const jobs = createJobs(backend);
    for (const job of [note, report]) {
      await jobs.submit(job, { key: 'a', input: '' });
      await deliverLastJobMessage(backend, job);
      await runRelay(backend);
      advanceClock(backend, hours(1));
    }
    advanceClock(backend, days(3));
    const listLeft = () => backend.store.rawRows('jobs').map(({ name }) => name);
    return { backend, listLeft };
  }

  it('deletes a job with a file before an older job that has none', async () => {
    const { backend, listLeft } = await endBoth();
    vi.spyOn(backend.bucket, 'delete').mockImplementationOnce(async () => {
      advanceClock(backend, seconds(56));
    });

    await sweepHandler(backend)({}, createContext(backend));

    expect(listLeft()).toEqual(['note']);
  });

  it('leaves a job without files to the time to live after a week', async () => {
    const { backend, listLeft } = await endBoth();

    backend.store.deleteExpired((backend.clock.now() + days(6)) / 1_000);
    expect(listLeft()).toContain('note');
    backend.store.deleteExpired((backend.clock.now() + days(7)) / 1_000);

    expect(listLeft()).toEqual(['report']);
  });
});

const otherId = createJobId('other', 'a');

it.each([
  ['an empty expiredAt', id, { expiredAt: null }],
  ['an empty erasedAt', id, { erasedAt: null }],
  ['an expiredAt without an erasure', id, { expiredAt: 1 }],
  ['the marks of an expiry on a queued job', id, { expiredAt: 1, erasedAt: 1, status: 'queued' }],
  ['an expired copy under another key', otherId, { expiredAt: 1, erasedAt: 1 }],
  ['a cancelled copy under another key', otherId, { status: 'cancelled' }],
])('deletes nothing because of %s', async (_, rowId, damage) => {
  const backend = createBackend();
  await createJobs(backend).submit(report, { key: 'a', input: largeInput });
  await deliverLastJobMessage(backend, report);
  const key = jobRowKey(rowId);
  const fields = {
    ...backend.storedJob('report', 'a'),
    ...key,
    ...damage,
    ...dueIn('clean', { id }, 1),
  };
  await backend.store.commit([{ table: 'jobs', key, when: [], kind: 'put', fields }]);

  await sweepHandler(backend)({}, createContext(backend));

  expect(await listKeys(backend.bucket, '')).toHaveLength(2);
  expect(backend.kinds()).toContain('row-malformed');
});

it('deletes 48 jobs at a time', async () => {
  const backend = createBackend();
  const jobs = createJobs(backend);
  for (let i = 0; i < 150; i++) {
    await jobs.submit(report, { key: `${i}`, input: '' });
    const key = jobRowKey(createJobId('report', `${i}`));
    const set = dueIn('clean', { id: createJobId('report', `${i}`) }, 1);
    await backend.store.commit([{ table: 'jobs', key, when: [], kind: 'update', set }]);
  }
  const read = vi.spyOn(backend.store, 'read').mockReturnValue(new Promise(() => {}));

  void sweepHandler(backend)({}, createContext(backend));
  await new Promise(setImmediate);

  expect(read).toHaveBeenCalledTimes(48);
});
