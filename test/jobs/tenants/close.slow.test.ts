import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  days,
  defineJob,
  defineQueue,
  defineTable,
  hours,
  minutes,
  permanent,
  seconds,
  tenantAction,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { act, getStatus, getTenantStatus, type Input, input, ofShop, request } from './helpers.ts';

const sync = defineJob({
  ...ofShop,
  name: 'sync',
  async run(job) {
    if (job.input.text === 'declined') throw permanent('declined', 'no');
    if (job.input.text === 'sleeps') await job.sleep('nap', hours(1));
  },
});

/** The first job of each group fails, and blocks the others. */
function createErp() {
  const ran: string[] = [];
  const erp = defineJob({
    ...ofShop,
    name: 'erp',
    group: { key: ({ text }) => String(text), onFailure: 'block' },
    async run({ key }) {
      if (key.endsWith('/0')) throw permanent('refused', 'no');
      ran.push(key);
    },
  });
  const requests = ['a', 'b', 'c'].flatMap((order) =>
    [0, 1, 2, 3, 4].map((step) => request('acme', `${order}/${step}`, order)),
  );
  return { erp, ran, requests };
}

describe('closing a tenant', () => {
  it.each(['lambda', 'container'] as const)(
    'cancels its unfinished jobs, and leaves all others alone (%s)',
    async (runOn) => {
      await using local = await startLocal({
        jobs: [sync],
        ...(runOn === 'container' && { runOn }),
      });
      const keys = ['done', 'declined', 'sleeps'];
      for (const key of keys) await local.jobs.submit(sync, request('acme', key, key));
      await local.jobs.submit(sync, request('other', 'other', 'sleeps'));
      await local.runUntilIdle();

      await act(local, 'close');
      await local.runUntilIdle();

      const statuses = [...keys, 'other'].map((key) => getStatus(local, sync, key));
      expect(await Promise.all(statuses)).toEqual(['succeeded', 'failed', 'cancelled', 'waiting']);
      expect(await local.jobs.getTenant('acme')).toEqual({ status: 'closed', cancelled: 1 });
      expect(local.events(sync).at(-1)?.data).toEqual({ reason: 'its tenant was closed' });
    },
  );

  it('runs no job behind a failed job, and counts the jobs that workers have cancelled', async () => {
    const { erp, ran, requests } = createErp();
    await using local = await startLocal({ jobs: [erp] });
    await local.jobs.submitMany(erp, requests);
    await local.runUntilIdle();
    for (const _ of requests) local.faults.slow('complete', seconds(1));

    await act(local, 'close');
    await local.runUntilIdle();

    expect(ran).toEqual([]);
    expect(await local.jobs.getTenant('acme')).toEqual({ status: 'closed', cancelled: 15 });
  });

  it('continues a pass in a later attempt', async () => {
    await using local = await startLocal({ jobs: [sync] });
    const startAt = new Date(local.clock.now() + days(9));
    const list = Array.from({ length: 1_800 }, (_, n) => ({ ...request('acme', `${n}`), startAt }));
    await local.jobs.submitMany(sync, list);

    await act(local, 'close');
    await local.runUntilIdle();

    expect(await local.jobs.getTenant('acme')).toEqual({ status: 'closed', cancelled: 1_800 });
    expect((await local.jobs.get(tenantAction, 'close/acme'))?.generation).toBeGreaterThan(2);
    expect(local.telemetry('attempt-failed')).toEqual([]);
  });

  it('is finished by a reopening if an operator has cancelled it halfway', async () => {
    await using local = await startLocal({ jobs: [sync] });
    local.faults.outage('index', seconds(40));
    await local.jobs.submit(sync, request('acme', 'hidden', 'sleeps'));
    await act(local, 'close');
    await local.clock.advance(seconds(30));
    await local.jobs.cancel(tenantAction, 'close/acme');

    await act(local, 'reopen');
    await local.runUntilIdle();

    expect(await getTenantStatus(local)).toBe('open');
    expect(await getStatus(local, sync, 'hidden')).toBe('cancelled');
  });
});

describe('a closed tenant', () => {
  it('refuses submissions, and a handler that submits saves none of its writes', async () => {
    const item = v.object({ id: v.string() });
    const products = defineTable({ name: 'products', item, partitionKey: 'id' });
    const hooks = defineQueue({
      name: 'hooks',
      schema: v.null(),
      uses: [sync, products],
      handle: async (_, { done }) =>
        done({
          writes: [
            { put: products, item: { id: 'p' } },
            { submit: sync, ...request('acme', 'h') },
          ],
        }),
    });
    await using local = await startLocal({ jobs: [sync], queues: [hooks] });
    await act(local, 'close');
    await local.runUntilIdle();
    const refusal = { code: 'tenant-closed', action: 'give-up', expected: true };

    await expect(local.jobs.submit(sync, request('acme', 'a'))).rejects.toMatchObject(refusal);
    const list = [request('other', 'b'), request('acme', 'c')];
    await expect(local.jobs.submitMany(sync, list)).rejects.toMatchObject(refusal);
    await local.queue(hooks).send(null, { group: 'acme' });
    await local.runUntilIdle();

    expect(local.queue(hooks).deadLetters()).toMatchObject([{ code: 'tenant-closed' }]);
    expect(await local.tables.get(products, { id: 'p' })).toBeUndefined();
    expect(await local.jobs.list(sync).toArray()).toEqual([]);
  });

  it('keeps a failed job for a retry after the reopening', async () => {
    await using local = await startLocal({ jobs: [sync] });
    await local.jobs.submit(sync, request('acme', 'a', 'declined'));
    await local.runUntilIdle();
    await act(local, 'close');
    await local.runUntilIdle();
    const retry = (shop: string) => local.jobs.retry(sync, 'a', { input: { shop } });

    await expect(retry('acme')).rejects.toMatchObject({ code: 'tenant-closed' });
    await act(local, 'reopen');
    await local.runUntilIdle();
    await expect(retry('other')).rejects.toThrow('its tenant would change from "acme" to "other"');
    await retry('acme');
    await local.runUntilIdle();

    expect(await getStatus(local, sync, 'a')).toBe('succeeded');
  });

  it("doesn't stop a list of jobs for many tenants, even one that repeats a key", async () => {
    const list = [request('acme', 'old', 'sleeps'), request('acme', 'new'), request('other', 'b')];
    const nightly = defineJob({
      name: 'nightly',
      input: v.null(),
      uses: [sync],
      async run(job) {
        await job.submit('each', sync, list);
        const children = [request('acme', 'c'), request('other', 'd')];
        const { succeeded, failed } = await job.all('all', sync, children, { allowFailures: true });
        return { succeeded, failed };
      },
    });
    await using local = await startLocal({ jobs: [sync, nightly] });
    await local.jobs.submit(sync, request('acme', 'old', 'sleeps'));
    await act(local, 'close');
    await local.runUntilIdle();

    await local.jobs.submit(nightly, { key: 'n', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(nightly, 'n')).toMatchObject({
      output: { succeeded: 1, failed: 1 },
    });
    expect(await local.jobs.get(sync, 'new')).toMatchObject({ status: 'cancelled', generation: 0 });
    expect(await getStatus(local, sync, 'b')).toBe('succeeded');
  });

  it('has its scheduled runs skipped', async () => {
    const schedules = { hourly: { cron: '0 * * * *', input: { shop: 'acme' } } };
    const report = defineJob({ ...ofShop, name: 'report', schedules, async run() {} });
    await using local = await startLocal({ jobs: [report] });
    await local.clock.advance(minutes(10));
    await act(local, 'close');
    await local.clock.advance(hours(1));

    expect(local.telemetry('scheduled-runs-skipped')).toMatchObject([{ reason: 'tenant-closed' }]);
    const jobs = await local.jobs.list(report).toArray();
    expect(jobs.filter(({ status }) => status !== 'succeeded')).toEqual([]);
  });
});

describe('after a tenant was closed and reopened', () => {
  it('the keys of its cancelled jobs and children are refused instead of swallowed', async () => {
    const part = defineJob({ name: 'part', input, run: (job) => job.sleep('nap', days(1)) });
    const parent = defineJob({
      ...ofShop,
      name: 'parent',
      uses: [part],
      run: (job) => job.call('part', part, request('acme', 'child')),
    });
    await using local = await startLocal({ jobs: [sync, parent, part] });
    await local.jobs.submit(sync, request('acme', 'done'));
    await local.jobs.submit(parent, request('acme', 'p'));
    await local.runUntilIdle();
    await act(local, 'close');
    await act(local, 'reopen');
    await local.runUntilIdle();

    expect(await local.jobs.submit(sync, request('acme', 'done'))).toMatchObject({
      created: false,
    });
    const refusal = /cancelled when its tenant was closed.*The cancelled job may have done some/;
    await expect(local.jobs.submit(parent, request('acme', 'p'))).rejects.toThrow(refusal);
    await expect(local.jobs.submit(part, request('acme', 'child'))).rejects.toThrow(refusal);
  });
});

describe('a job that waits for an action', () => {
  const offboard = defineJob({
    ...ofShop,
    name: 'offboard',
    uses: [tenantAction],
    run: (job) =>
      job.call('close', tenantAction, {
        input: { tenant: String(job.input.text), action: 'close' },
      }),
  });

  it("gets its output, and doesn't pass its own tenant on to the action", async () => {
    await using local = await startLocal({ jobs: [offboard] });
    await local.jobs.submit(offboard, request('agency', 'o', 'acme'));
    await local.runUntilIdle();

    expect(await local.jobs.get(offboard, 'o')).toMatchObject({ output: { cancelled: 0 } });
    expect(await local.jobs.list(tenantAction, { tenant: 'agency' }).toArray()).toEqual([]);
  });

  it('is refused if the action would cancel the job itself', async () => {
    await using local = await startLocal({ jobs: [offboard] });
    await local.jobs.submit(offboard, request('acme', 'o', 'acme'));
    await local.runUntilIdle();

    const failure = { code: 'child-closes-parent' };
    expect(await local.jobs.get(offboard, 'o')).toMatchObject({ failure });
    expect(await getTenantStatus(local)).toBe('open');
  });
});

describe('mistakes', () => {
  const group = { name: 'orders', key: ({ shop }: Input) => shop };
  const plain = defineJob({ name: 'plain', input, group, async run() {} });
  const owned = defineJob({ ...ofShop, name: 'owned', group, async run() {} });
  const caller = defineJob({ name: 'caller', input, uses: [tenantAction], async run() {} });

  it.each([
    ['a group that only some jobs with a tenant share', [plain, owned], 'the setting "tenant"'],
    ['tenantAction in the config', [owned, tenantAction], 'Remove tenantAction from the config'],
    ['tenantAction without tenants', [caller], 'no job of the config has the setting "tenant"'],
  ])('in the config are refused: %s', async (_, jobs, message) => {
    await expect(startLocal({ jobs: jobs as never })).rejects.toThrow(message);
  });

  it('in a call are refused', async () => {
    await using local = await startLocal({ jobs: [sync] });
    const invalid = { code: 'tenant-invalid' };

    await expect(local.jobs.submit(sync, request('', 'a'))).rejects.toMatchObject(invalid);
    await expect(local.jobs.getTenant(7 as never)).rejects.toMatchObject(invalid);
    await expect(act(local, 'delete' as never)).rejects.toThrow('one of close, erase, reopen');
    await expect(act(local, 'close', '')).rejects.toMatchObject({ code: 'input-invalid' });
  });
});
