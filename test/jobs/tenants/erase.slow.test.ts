import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import {
  days,
  defineConsumer,
  defineJob,
  hours,
  minutes,
  permanent,
  seconds,
  tenantAction,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { act, dumpTables, getStatus, getTenantStatus, ofShop, request } from './helpers.ts';

const sync = defineJob({ ...ofShop, name: 'sync', async run() {} });

describe('erasing a tenant', () => {
  it("deletes its rows, children, errors, inputs and files, but not another tenant's", async () => {
    const part = defineJob({
      name: 'part',
      input: v.string(),
      retry: { maxAttempts: 2 },
      async run(job) {
        throw new Error(`bad address ${job.input}`);
      },
    });
    const report = defineJob({
      ...ofShop,
      name: 'report',
      uses: [part],
      retention: days(400),
      async run(job) {
        const text = String(job.input.text);
        if (job.key === 'fails') await job.call('part', part, { input: text });
        return job.complete({
          file: await job.writeFile('a.csv', text, { contentType: 'text/csv' }),
        });
      },
    });
    await using local = await startLocal({ jobs: [report, part] });
    const listObjects = async (prefix: string) =>
      Array.fromAsync(local.backend.bucket.list(prefix));
    await local.jobs.submit(report, request('acme', 'fails', 'ada@example.com'));
    await local.jobs.submit(report, request('acme', 'large', 'ada@example.com'.repeat(2_000)));
    await local.jobs.submit(report, request('other', 'kept', 'bob@example.com'));
    await local.runUntilIdle();
    expect(await dumpTables(local)).toContain('bad address ada@');

    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(await dumpTables(local)).not.toContain('ada@');
    expect(await listObjects('inputs/')).toEqual([]);
    expect(await listObjects('results/')).toEqual([
      expect.stringContaining(createJobId('report', 'kept')),
    ]);
    expect(await local.jobs.getTenant('acme')).toEqual({
      status: 'erased',
      cancelled: 2,
      remaining: 0,
    });
  });

  it('says what it could not reach, and how to remove that', async () => {
    await using local = await startLocal({ jobs: [sync] });
    await act(local, 'erase');
    await local.clock.advance(days(2));

    const action = await local.jobs.get(tenantAction, 'erase/acme');

    expect(action?.status === 'succeeded' && action.output.notErased).toEqual([
      expect.stringMatching(/Dead letters.*lanekeeper dead-letters purge/),
      expect.stringMatching(/blocks its group.*lanekeeper groups skip/),
      expect.stringContaining('#what-an-erasure-leaves-behind'),
    ]);
  });

  it('keeps a cancelled job for a day, and lets a test become idle meanwhile', async () => {
    await using local = await startLocal({ jobs: [sync] });
    const startAt = new Date(local.clock.now() + days(30));
    await local.jobs.submit(sync, { ...request('acme', 'a'), startAt });
    await act(local, 'erase');

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    await local.clock.advance(hours(23));

    expect(await getStatus(local, sync, 'a')).toBe('cancelled');
    expect(await local.jobs.getTenant('acme')).toEqual({
      status: 'erasing',
      cancelled: 1,
      remaining: 1,
    });
  });

  it("doesn't succeed while the index hides a job", async () => {
    await using local = await startLocal({ jobs: [sync] });
    local.faults.outage('index', hours(20));
    await local.jobs.submit(sync, request('acme', 'a'));
    await local.clock.advance(seconds(5));
    await act(local, 'erase');

    await local.clock.advance(hours(19));
    expect(await getTenantStatus(local)).toBe('erasing');
    await local.clock.advance(days(1));

    expect(await getTenantStatus(local)).toBe('erased');
    expect(await getStatus(local, sync, 'a')).toBeUndefined();
  });

  it('survives more crashes than a job may have without progress', async () => {
    await using local = await startLocal({ jobs: [sync] });
    await act(local, 'erase');

    for (let crashes = 0; crashes < 7; crashes++) {
      await local.clock.advance(hours(3));
      local.faults.crash({ at: 'commit', when: 'after', functionName: 'job-lanekeeper-tenant' });
    }
    await local.clock.advance(days(1));

    expect(local.triggeredFaults()).toHaveLength(7);
    expect(await getTenantStatus(local)).toBe('erased');
  });

  it("doesn't begin again if its worker crashes at the very end", async () => {
    await using local = await startLocal({ jobs: [sync] });
    await act(local, 'erase');
    await local.clock.advance(minutes(25 * 60 + 30));
    local.faults.crash({ at: 'handle', when: 'after', functionName: 'job-lanekeeper-tenant' });

    await local.clock.advance(hours(2));

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(await getStatus(local, tenantAction, 'erase/acme')).toBe('succeeded');
  });

  it("isn't held up by a daily list, which stores none of the tenant's data", async () => {
    const daily = defineJob({
      name: 'daily',
      input: v.null(),
      uses: [sync],
      schedules: { twice: { cron: '0 */12 * * *', input: null } },
      async run(job) {
        await job.submit('each', sync, request('acme', `a/${job.key}`, 'secret'));
        const children = ['acme', 'other'].map((shop) => ({
          input: { shop, text: `${shop}-secret` },
        }));
        await job.all('all', sync, children);
      },
    });
    await using local = await startLocal({ jobs: [sync, daily] });
    await act(local, 'erase');

    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
    expect(await dumpTables(local)).not.toMatch(/"secret|acme-secret/);
    expect(await local.jobs.list(sync, { tenant: 'other' }).toArray()).toHaveLength(4);
    expect(local.events(daily)[0]?.data).toMatchObject({ code: 'child-failed' });
  });

  it('tells a consumer that a child which was started meanwhile has no input', async () => {
    const nightly = defineJob({
      name: 'nightly',
      input: v.null(),
      uses: [sync],
      async run(job) {
        await job.all('all', sync, [request('acme', 'child')], { allowFailures: true });
      },
    });
    await using local = await startLocal({ jobs: [sync, nightly] });
    await act(local, 'erase');
    await local.clock.advance(minutes(5));

    await local.jobs.submit(nightly, { key: 'n', input: null });
    await local.runUntilIdle();

    await expect(local.jobs.readInput(sync, 'child')).rejects.toMatchObject({ code: 'job-erased' });
  });

  it('fails a waiting parent that reads the results of deleted children outside a step', async () => {
    const offboard = defineJob({
      name: 'offboard',
      input: v.string(),
      uses: [sync, tenantAction],
      async run(job) {
        const tenant = job.input;
        const children = await job.all('export', sync, [request(tenant, `${tenant}/1`)]);
        const readKeys = async () => (await children.results().toArray()).map(({ key }) => key);
        const keys = await (job.key === 'in-step' ? job.step('read', readKeys) : readKeys());
        await job.call('erase', tenantAction, { input: { tenant, action: 'erase' } });
        return job.complete({ output: keys });
      },
    });
    await using local = await startLocal({ jobs: [sync, offboard] });

    await local.jobs.submit(offboard, { key: 'in-step', input: 'acme' });
    await local.jobs.submit(offboard, { key: 'outside', input: 'other' });
    await local.clock.advance(days(2));

    expect(await local.jobs.get(offboard, 'in-step')).toMatchObject({ output: ['acme/1'] });
    expect(await local.jobs.get(offboard, 'outside')).toMatchObject({
      failure: { code: 'child-deleted' },
    });
  });

  it.each([
    ['without a fault', undefined],
    ["while a child's event can't be published", minutes(5)],
  ])('deletes the children of a parent that waits for the erasure, %s', async (_, outage) => {
    const audit = defineConsumer({ name: 'audit', events: sync, async handle() {} });
    const offboard = defineJob({
      name: 'offboard',
      input: v.null(),
      uses: [sync, tenantAction],
      async run(job) {
        await job.call('export', sync, request('acme', 'export'));
        await job.call('erase', tenantAction, { input: { tenant: 'acme', action: 'erase' } });
      },
    });
    await using local = await startLocal({ jobs: [sync, offboard], consumers: [audit] });
    if (outage) local.faults.outage('events', outage);

    await local.jobs.submit(offboard, { key: 'o', input: null });
    await local.clock.advance(days(2));

    expect(await getStatus(local, offboard, 'o')).toBe('succeeded');
    expect(await getStatus(local, sync, 'export')).toBeUndefined();
  });

  it('cancels a job that has failed unexpectedly, so that a consumer can refund it', async () => {
    const purchase = defineJob({
      ...ofShop,
      name: 'purchase',
      retry: { maxAttempts: 1 },
      async run({ key }) {
        throw key === 'bug' ? new TypeError('no total') : permanent('declined', 'no');
      },
    });
    await using local = await startLocal({ jobs: [purchase] });
    for (const key of ['bug', 'declined']) await local.jobs.submit(purchase, request('acme', key));
    await local.clock.advance(days(2));

    await act(local, 'erase');
    await local.clock.advance(hours(2));

    const cancelled = local.events(purchase).filter(({ type }) => type === 'purchase.cancelled');
    expect(cancelled.map(({ job }) => job.key)).toEqual(['bug']);
    expect(await getStatus(local, purchase, 'bug')).toBe('cancelled');
  });

  it('keeps the steps of older descendants for as long as the job that it has cancelled', async () => {
    const charge = defineJob({
      name: 'charge',
      input: v.null(),
      async run(job) {
        await job.step('pay', async () => 'payment-1');
      },
    });
    const checkout = defineJob({
      name: 'checkout',
      input: v.null(),
      uses: [charge],
      async run(job) {
        await job.call('charge', charge, { key: 'c', input: null });
      },
    });
    const order = defineJob({
      ...ofShop,
      name: 'order',
      uses: [checkout],
      retry: { maxAttempts: 1 },
      async run(job) {
        await job.call('checkout', checkout, { input: null });
        throw new TypeError('no address');
      },
    });
    await using local = await startLocal({ jobs: [order, checkout, charge] });
    await local.jobs.submit(order, request('acme', 'o'));
    await local.clock.advance(days(3));

    await act(local, 'erase');
    await local.clock.advance(hours(23));
    expect(await local.jobs.readStep(charge, 'c', 'pay')).toMatchObject({ kind: 'saved' });
    await local.clock.advance(hours(5));

    expect(await getStatus(local, charge, 'c')).toBeUndefined();
    expect(await getTenantStatus(local)).toBe('erased');
  });

  it('refuses a returning tenant at first, whose old keys then start new jobs', async () => {
    await using local = await startLocal({ jobs: [sync] });
    const submit = () => local.jobs.submit(sync, request('acme', 'a'));
    await submit();
    await local.runUntilIdle();
    await act(local, 'erase');
    await act(local, 'reopen');

    await local.clock.advance(minutes(10));
    await expect(submit()).rejects.toMatchObject({ code: 'tenant-closed' });
    await local.clock.advance(days(2));
    expect(await submit()).toMatchObject({ created: true });
    await local.clock.advance(days(3));

    expect(await getStatus(local, sync, 'a')).toBe('succeeded');
  });

  it("fails after three days if another owner's job needs a child, and succeeds in a retry", async () => {
    const nightly = defineJob({
      name: 'nightly',
      input: v.null(),
      uses: [sync],
      async run(job) {
        await job.call('sync', sync, request('acme', 'child'));
        await job.sleep('nap', days(30));
      },
    });
    await using local = await startLocal({ jobs: [sync, nightly] });
    await local.jobs.submit(nightly, { key: 'n', input: null });
    await local.runUntilIdle();
    await act(local, 'erase');
    await act(local, 'reopen');

    await local.clock.advance(hours(75));
    expect(await local.jobs.get(tenantAction, 'erase/acme')).toMatchObject({
      failure: {
        code: 'tenant-not-erased',
        message: expect.stringContaining(createJobId('sync', 'child')),
      },
    });
    expect(await getTenantStatus(local)).toBe('erasing');
    await local.jobs.cancel(nightly, 'n');
    await local.jobs.retry(tenantAction, 'erase/acme');
    await local.clock.advance(days(2));

    expect(await getStatus(local, sync, 'child')).toBeUndefined();
    expect(await getTenantStatus(local)).toBe('open');
  });
});
