import { describe, expect, it } from 'vitest';
import { defineJob, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { getStatus, type Input, input, ofShop, request } from './helpers.ts';

describe("listing a tenant's jobs", () => {
  const audit = defineJob({ name: 'audit', input, async run() {} });
  const sync = defineJob({
    ...ofShop,
    name: 'sync',
    uses: [audit],
    async run(job) {
      await job.submit('independent', audit, { input: job.input });
      await job.call('child', audit, { key: `child-${job.key}`, input: job.input });
    },
  });
  const send = defineJob({
    ...ofShop,
    name: 'send',
    group: ({ text }) => String(text),
    retry: { maxAttempts: 50 },
    async run() {
      throw new Error('the ERP said no');
    },
  });

  it('gives the newest first, with children, times and the current error', async () => {
    await using local = await startLocal({ jobs: [sync, send, audit] });
    const began = local.clock.now();
    await local.jobs.submit(sync, request('acme', 'a'));
    await local.jobs.submit(sync, request('other', 'b'));
    await local.clock.advance(minutes(1));
    await local.jobs.submit(send, request('acme', 'c', 'order-1'));
    await local.clock.advance(seconds(1));
    const listKeys = async (filter: object) => {
      const jobs = await local.jobs.list(send, { tenant: 'acme', ...filter }).toArray();
      return jobs.map(({ key }) => key);
    };

    const list = await local.jobs.list([sync, send, audit], { tenant: 'acme' }).toArray();

    expect(list).toMatchObject([
      { name: 'send', tenant: 'acme', lastFailure: { message: 'Error: the ERP said no' } },
      { name: 'audit', key: 'child-a', tenant: 'acme' },
      {
        name: 'sync',
        submittedAt: began,
        endedAt: local.events(sync).find(({ job }) => job.key === 'a')?.time,
      },
    ]);
    expect(await listKeys({ status: 'waiting', group: 'order-1' })).toEqual(['c']);
    expect(await listKeys({ status: 'failed' })).toEqual([]);
    expect(await listKeys({ group: 'order-2' })).toEqual([]);
  });

  it('gives views of retrying jobs that a step can save', async () => {
    const look = defineJob({
      name: 'look',
      input,
      uses: [send],
      retry: { maxAttempts: 1 },
      async run(job) {
        // A JavaScript user may return the whole view.
        await job.step('look', () => job.jobs.get(send, 'c') as Promise<never>);
      },
    });
    await using local = await startLocal({ jobs: [send, look] });
    await local.jobs.submit(send, request('acme', 'c', 'order-1'));
    await local.clock.advance(seconds(1));

    await local.jobs.submit(look, request('acme', 'l'));
    await local.clock.advance(seconds(1));

    expect(await getStatus(local, look, 'l')).toBe('succeeded');
  });

  it("refuses a missing tenant instead of listing everybody's jobs", async () => {
    await using local = await startLocal({ jobs: [sync, send, audit] });

    expect(() => local.jobs.list(sync, { tenant: undefined as never })).toThrow('got undefined');
    expect(() => local.jobs.list([sync, send])).toThrow('needs the filter "tenant"');
  });
});

describe('jobs.cancelGroup', () => {
  const group = { name: 'orders', key: ({ shop }: Input) => shop, onFailure: 'block' } as const;

  function createJobs() {
    const ran: string[] = [];
    const erp = defineJob({
      name: 'erp',
      input,
      group,
      async run({ key }) {
        if (key === 'created') throw permanent('refused', 'no');
        ran.push(key);
      },
    });
    const mail = defineJob({ name: 'mail', input, group, async run() {} });
    const stop = defineJob({
      name: 'stop',
      input,
      uses: [erp],
      run: (job) => job.jobs.cancelGroup(erp, job.input.shop, { reason: 'withdrawn' }),
    });
    const requests = ['created', 'paid', 'refunded'].map((key) => request('acme', key));
    return { ran, erp, mail, stop, requests, jobs: [erp, mail, stop] };
  }

  it('empties a blocked group that no index shows yet, which then stays usable', async () => {
    const { ran, erp, requests, jobs } = createJobs();
    await using local = await startLocal({ jobs });
    local.faults.outage('index', minutes(5));
    await local.jobs.submitMany(erp, requests);
    await local.clock.advance(seconds(5));

    expect(await local.jobs.cancelGroup(erp, 'acme')).toEqual({ cancelled: 3 });
    await local.jobs.submit(erp, request('acme', 'afterwards'));
    await local.runUntilIdle();

    expect(ran).toEqual(['afterwards']);
    expect(await local.jobs.cancelGroup(erp, 'acme')).toEqual({ cancelled: 0 });
  });

  it.each([2, 3, 4])('runs no job if it crashes after write %i and is repeated', async (nth) => {
    const { ran, erp, stop, requests, jobs } = createJobs();
    await using local = await startLocal({ jobs });
    await local.jobs.submitMany(erp, requests);
    await local.runUntilIdle();
    local.faults.crash({ at: 'commit', when: 'after', functionName: 'job-stop', nth });

    await local.jobs.submit(stop, request('acme', 's'));
    await local.clock.advance(hours(1));

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(ran).toEqual([]);
    expect(await local.jobs.list(erp, { status: 'cancelled' }).toArray()).toHaveLength(3);
  });

  it('changes nothing if the group has a job that the caller may not use', async () => {
    const { erp, mail, stop, requests, jobs } = createJobs();
    await using local = await startLocal({ jobs });
    await local.jobs.submitMany(erp, requests);
    await local.jobs.submit(mail, request('acme', 'm'));
    await local.jobs.submit(erp, request('acme', 'last'));

    await local.jobs.submit(stop, request('acme', 's'));
    await local.runUntilIdle();

    expect(await local.jobs.get(stop, 's')).toMatchObject({ failure: { code: 'not-in-uses' } });
    expect(await getStatus(local, erp, 'last')).toBe('waiting');
    await expect(local.jobs.cancelGroup(stop, 'acme')).rejects.toThrow('has no group');
  });
});
