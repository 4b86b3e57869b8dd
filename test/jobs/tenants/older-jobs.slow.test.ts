// Jobs that were stored before the setting `tenant` was added.

import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { days, declareJob, defineJob, hours, tenantAction } from '../../../lib/index.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import {
  act,
  dumpTables,
  forgetTenant,
  getStatus,
  getTenantStatus,
  input,
  ofShop,
  request,
} from './helpers.ts';

const part = defineJob({ name: 'part', input, async run() {} });

const sync = defineJob({
  ...ofShop,
  name: 'sync',
  uses: [part],
  async run(job) {
    if (job.key === 'parent') await job.call('part', part, { key: 'child', input: job.input });
  },
});

/** The job as code that hasn't been deployed again still declares it. */
const oldSync = declareJob({ name: 'sync', input });

const jobs = [sync, part] as const;

async function storeOldJob(local: LocalEnvironment, shop: string, key: string, text = '') {
  await local.jobs.submit(sync, request(shop, key, text));
  await local.runUntilIdle();
  await forgetTenant(local, sync, key);
}

async function expectErasureToName(local: LocalEnvironment, id: string, tenant = 'acme') {
  const message = expect.stringMatching(new RegExp(`${id}.*"lanekeeper reindex"`));
  expect(await local.jobs.get(tenantAction, `erase/${tenant}`)).toMatchObject({
    failure: { code: 'tenant-not-erased', message },
  });
}

describe('an erasure', () => {
  it('fails until reindex has given the older jobs and their children a tenant', async () => {
    await using local = await startLocal({ jobs });
    await storeOldJob(local, 'acme', 'parent', 'secret');
    await forgetTenant(local, part, 'child');
    await storeOldJob(local, 'acme', 'large', 'secret'.repeat(4_000));
    await storeOldJob(local, 'other', 'kept');
    await act(local, 'erase');
    await local.runUntilIdle();
    await expectErasureToName(local, createJobId('sync', 'large'));

    expect(await reindexJobs(local.backend, { jobs, dryRun: true })).toMatchObject({
      assignedJobs: 4,
    });
    expect(await reindexJobs(local.backend, { jobs })).toMatchObject({
      assignedJobs: 4,
      problems: [],
    });
    await local.jobs.retry(tenantAction, 'erase/acme');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
    expect(await dumpTables(local)).not.toContain('secret');
    expect(await local.jobs.get(sync, 'kept')).toMatchObject({ tenant: 'other' });
  });

  it('fails for an older child, even if its parent has a tenant by now', async () => {
    await using local = await startLocal({ jobs });
    await local.jobs.submit(sync, request('acme', 'parent'));
    await local.runUntilIdle();
    await forgetTenant(local, part, 'child');

    await act(local, 'erase');
    await local.clock.advance(days(2));

    await expectErasureToName(local, createJobId('part', 'child'));
    expect(await reindexJobs(local.backend, { jobs })).toMatchObject({ assignedJobs: 1 });
  });

  it('names an older child whose parent was erased, until the child has its own setting', async () => {
    await using local = await startLocal({ jobs });
    await storeOldJob(local, 'acme', 'parent');
    await forgetTenant(local, part, 'child');
    await local.jobs.erase(sync, 'parent');

    await act(local, 'erase');
    await local.runUntilIdle();

    await expectErasureToName(local, createJobId('part', 'child'));
    expect((await reindexJobs(local.backend, { jobs })).problems).toEqual([
      expect.stringContaining('job "part" needs a setting "tenant" of its own'),
    ]);
    const withSetting = [sync, declareJob({ ...ofShop, name: 'part' })];
    expect(await reindexJobs(local.backend, { jobs: withSetting })).toMatchObject({
      assignedJobs: 1,
      problems: [],
    });
  });

  it('fails for a job that outdated code has submitted since an earlier erasure', async () => {
    await using local = await startLocal({ jobs });
    const submitOthers = (prefix: string) =>
      local.jobs.submitMany(
        sync,
        Array.from({ length: 60 }, (_, n) => request('other', prefix + n)),
      );
    await submitOthers('a');
    await act(local, 'erase', 'first');
    await local.clock.advance(days(2));
    await submitOthers('b');
    const startAt = new Date(local.clock.now() + days(30));
    await local.jobs.submit(oldSync, { ...request('acme', 'late'), startAt });

    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local, 'first')).toBe('erased');
    await expectErasureToName(local, createJobId('sync', 'late'));
  });

  it("isn't held up by a job whose input is gone, or by a job that needs no tenant", async () => {
    await using local = await startLocal({ jobs });
    await storeOldJob(local, 'acme', 'a');
    await local.jobs.erase(sync, 'a');
    await local.jobs.submit(part, request('acme', 'alone'));

    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
  });

  it('reads the jobs of other tenants only in the first erasure', async () => {
    await using local = await startLocal({ jobs });
    await local.jobs.submitMany(
      sync,
      Array.from({ length: 50 }, (_, n) => request('other', `${n}`)),
    );
    await act(local, 'erase', 'first');
    await local.clock.advance(days(2));
    // A second erasure would find this job if it read the old jobs again.
    await forgetTenant(local, sync, '7');

    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
  });
});

describe('a job without its tenant', () => {
  it('gets the tenant when it starts, and passes it on to its children', async () => {
    await using local = await startLocal({ jobs });

    await local.jobs.submit(oldSync, request('acme', 'parent'));
    await local.runUntilIdle();

    const list = await local.jobs.list(jobs, { tenant: 'acme' }).toArray();
    expect(list.map(({ key }) => key)).toEqual(['child', 'parent']);
  });

  it('is named by reindex if its ancestors have expired, but holds up no erasure', async () => {
    const common = { input, retention: days(7) };
    const middle = defineJob({
      ...common,
      name: 'middle',
      uses: [part],
      async run(job) {
        await job.call('part', part, { key: 'leaf', input: job.input });
      },
    });
    const root = defineJob({
      ...common,
      ...ofShop,
      name: 'root',
      uses: [middle],
      async run(job) {
        await job.call('middle', middle, { input: job.input });
      },
    });
    const family = [root, middle, part] as const;
    await using local = await startLocal({ jobs: family });
    await local.jobs.submit(root, request('acme', 'root'));
    await local.runUntilIdle();
    await forgetTenant(local, part, 'leaf');
    await local.clock.advance(days(9));

    const { problems, warnings } = await reindexJobs(local.backend, { jobs: family });
    const unrelated = await reindexJobs(local.backend, { jobs: [sync, middle, part] });
    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(warnings).toEqual([
      expect.stringMatching(new RegExp(`${createJobId('part', 'leaf')}.*an erasure misses that`)),
    ]);
    expect([problems, unrelated.warnings]).toEqual([[], []]);
    expect(await getTenantStatus(local)).toBe('erased');
  });

  it('is reported by reindex if its tenant was erased while the job had no such setting', async () => {
    await using local = await startLocal({ jobs });
    await local.jobs.submit(part, request('acme', 'a'));
    await act(local, 'erase');
    await local.clock.advance(days(2));
    const newPart = declareJob({ ...ofShop, name: 'part' });

    const { problems } = await reindexJobs(local.backend, { jobs: [sync, newPart] });

    expect(problems).toEqual([expect.stringMatching(/"acme" has been erased.*erase it again/)]);
  });

  it('is cancelled by closing its tenant again, as reindex advises', async () => {
    await using local = await startLocal({ jobs });
    const startAt = new Date(local.clock.now() + days(9));
    await local.jobs.submit(oldSync, { ...request('acme', 'a'), startAt });
    await act(local, 'close');
    await local.runUntilIdle();

    const { problems } = await reindexJobs(local.backend, { jobs });
    await local.jobs.submit(tenantAction, {
      key: 'again',
      input: { tenant: 'acme', action: 'close' },
    });
    await local.runUntilIdle();

    expect(problems).toEqual([expect.stringMatching(/"acme" has been closed.*close it again/)]);
    expect(await getStatus(local, sync, 'a')).toBe('cancelled');
  });

  it("doesn't start if its tenant is closed", async () => {
    await using local = await startLocal({ jobs });
    const startAt = new Date(local.clock.now() + hours(1));
    await local.jobs.submit(oldSync, { ...request('acme', 'parent'), startAt });

    await act(local, 'close');
    await local.clock.advance(hours(2));

    expect(await getStatus(local, sync, 'parent')).toBe('cancelled');
    expect(await getStatus(local, part, 'child')).toBeUndefined();
  });

  it("still runs if the tenant can't be computed, and is named by reindex and the erasure", async () => {
    const run = vi.fn(async () => {});
    const lax = v.object({ shop: v.optional(v.string()) });
    const note = defineJob({ name: 'note', input: lax, tenant: ({ shop }) => shop as string, run });
    await using local = await startLocal({ jobs: [note] });
    await local.jobs.submit(declareJob({ name: 'note', input: lax }), { key: 'a', input: {} });
    await act(local, 'erase');
    await local.runUntilIdle();
    const id = createJobId('note', 'a');

    const { problems } = await reindexJobs(local.backend, { jobs: [note] });

    expect(run).toHaveBeenCalledOnce();
    expect(problems).toEqual([expect.stringMatching(new RegExp(`${id}.*got undefined`))]);
    await expectErasureToName(local, id);
  });
});
