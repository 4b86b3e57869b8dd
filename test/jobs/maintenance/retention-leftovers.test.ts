import * as v from 'valibot';
import { assert, describe, expect, it, vi } from 'vitest';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { days, defineJob, hours, permanent } from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { MemoryBucket } from '../../../lib/local/memory-bucket.ts';
import { prepareSubmission } from '../../support/submissions.ts';
import { listKeys } from '../helpers.ts';

const large = { key: 'a', input: 'x'.repeat(20_000) };
const note = defineJob({
  name: 'note',
  input: v.string(),
  retention: days(3),
  run: async ({ input }) =>
    input === 'fails' ? Promise.reject(permanent('requested', 'as requested')) : undefined,
});

async function listRows({ backend }: LocalEnvironment, prefix = ''): Promise<Row[]> {
  const rows: Row[] = [];
  for await (const row of backend.store.scan('jobs'))
    if (String(row['pk']).startsWith(prefix)) rows.push(row);
  return rows;
}

describe('a job without objects', () => {
  it.each(['succeeded', 'failed', 'cancelled'])(
    'expires after it has %s, without a listing of S3',
    async (status) => {
      using list = vi.spyOn(MemoryBucket.prototype, 'list');
      await using local = await startLocal({ jobs: [note] });
      await local.jobs.submit(note, { key: 'a', input: status === 'failed' ? 'fails' : '' });
      if (status === 'cancelled') await local.jobs.cancel(note, 'a');

      await local.clock.advance(hours(71));
      const row = local.row('jobs', jobRowKey(createJobId('note', 'a')));
      expect(row).toMatchObject({
        status,
        ttl: Math.ceil((Number(row?.['changedAt']) + days(10)) / 1_000),
      });
      await local.clock.advance(hours(8));

      expect(await listRows(local)).toEqual([]);
      expect(local.telemetry('jobs-deleted')).toMatchObject([{ count: 1 }]);
      expect(list).not.toHaveBeenCalled();
    },
  );

  it.each([
    ['is raised', { retention: days(30) }, [true, false]],
    ['is removed', { retention: undefined }, [true, true]],
    ['leaves with its definition', undefined, [false, false]],
  ])('follows a retention that %s after its end', async (_, settings, expected) => {
    await using local = await startLocal({ jobs: [note] });
    await local.jobs.submit(note, { key: 'a', input: '' });
    await local.clock.advance(hours(71));

    const deployed = await local.backend.readDeployedJobs?.();
    assert(deployed);
    if (settings) Object.assign(deployed, { note: settings });
    else Reflect.deleteProperty(deployed, 'note');
    const exists = [];
    for (const wait of [days(26), days(2)]) {
      await local.clock.advance(wait);
      exists.push((await local.jobs.get(note, 'a')) !== undefined);
    }

    expect(exists).toEqual(expected);
  });

  it('loses its time to live when it is retried', async () => {
    await using local = await startLocal({ jobs: [note] });
    await local.jobs.submit(note, { key: 'a', input: 'fails' });
    await local.clock.advance(days(2));

    await local.jobs.retry(note, 'a');

    expect(local.row('jobs', jobRowKey(createJobId('note', 'a')))).not.toHaveProperty('ttl');
  });
});

describe('a large input', () => {
  it('leaves nothing after a day if its submission never commits', async () => {
    await using local = await startLocal({ jobs: [note] });
    await prepareSubmission(local.backend, note, large);

    await local.clock.advance(hours(23));
    expect(await listKeys(local.backend.bucket, '')).toHaveLength(1);
    await local.clock.advance(hours(2));

    expect(await listKeys(local.backend.bucket, '')).toEqual([]);
    expect(await listRows(local)).toEqual([]);
  });

  it('leaves nothing after a day if it is submitted again for an erased job', async () => {
    await using local = await startLocal({ jobs: [note] });
    await local.jobs.submit(note, large);
    await local.runUntilIdle();
    await eraseJob(local.backend, createJobId('note', 'a'), { reason: 'requested' });
    await local.clock.advance(hours(26));

    expect(await local.jobs.submit(note, large)).toMatchObject({ status: 'erased' });
    await local.clock.advance(hours(25));

    expect(await listKeys(local.backend.bucket, '')).toEqual([]);
    expect(await listRows(local)).toMatchObject([{ sk: 'job' }]);
  });

  it('stays for its job, while the copy of a repeated submission goes', async () => {
    await using local = await startLocal({ jobs: [note] });
    const request = { ...large, startAt: new Date(local.clock.now() + days(2)) };
    for (let i = 0; i < 2; i++) await local.jobs.submit(note, request);

    await local.clock.advance(hours(49));

    expect(await listKeys(local.backend.bucket, '')).toHaveLength(1);
    expect(await local.jobs.get(note, 'a')).toMatchObject({ status: 'succeeded' });
  });
});

describe('a family of jobs', () => {
  const parent = defineJob({
    name: 'parent',
    input: v.object({ children: v.number(), outcome: v.picklist(['sleeps', 'fails', 'succeeds']) }),
    uses: [note],
    retention: days(10),
    async run(job) {
      const requests = Array.from({ length: job.input.children }, () => ({ input: '' }));
      const children = await job.all('notes', note, requests);
      if (job.input.outcome === 'fails') throw permanent('requested', 'as requested');
      if (job.input.outcome === 'sleeps') await job.sleep('pause', days(8));
      return (await children.results().toArray()).map(({ status }) => status);
    },
  });
  const countChildren = async ({ jobs }: LocalEnvironment) =>
    (await jobs.list(note).toArray()).length;

  it('keeps a child beyond its retention while its parent is open', async () => {
    await using local = await startLocal({ jobs: [parent, note] });
    await local.jobs.submit(parent, { key: 'a', input: { children: 1, outcome: 'sleeps' } });

    await local.clock.advance(days(9.5));

    expect(await local.jobs.get(parent, 'a')).toMatchObject({ output: ['succeeded'] });
    expect(await countChildren(local)).toBe(0);
  });

  it('keeps a child for as long as its failed parent can be retried', async () => {
    await using local = await startLocal({ jobs: [parent, note] });
    await local.jobs.submit(parent, { key: 'a', input: { children: 1, outcome: 'fails' } });

    await local.clock.advance(days(9.9));
    expect(await countChildren(local)).toBe(1);
    await local.clock.advance(days(2));

    expect(await listRows(local)).toEqual([]);
  });

  it('loses the child batches of the parent together with the parent', async () => {
    await using local = await startLocal({ jobs: [parent, note] });
    await local.jobs.submit(parent, { key: 'a', input: { children: 21, outcome: 'succeeds' } });

    await local.clock.advance(days(9.9));
    expect(await listRows(local, 'children#')).toHaveLength(2);
    expect(await countChildren(local)).toBe(0);
    await local.clock.advance(days(0.2));

    expect(await listRows(local)).toEqual([]);
  });
});
