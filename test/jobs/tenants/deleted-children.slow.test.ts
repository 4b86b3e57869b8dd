// A parent that waits for an erasure runs its code again after that erasure has deleted its children.

import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { days, defineJob, hours, minutes, tenantAction } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { act, getStatus, getTenantStatus, ofShop, request } from './helpers.ts';

const exportShop = defineJob({
  ...ofShop,
  name: 'export',
  run: async (job) => job.complete({ output: job.input.text }),
});
const parent = { name: 'offboard', input: v.null(), uses: [exportShop, tenantAction] } as const;
const erasure = { input: { tenant: 'acme', action: 'erase' } } as const;
const submission = { key: 'o', input: null };

describe('a parent whose children were erased', () => {
  it.each(['outside a step', 'inside a later step'])(
    "can't mistake that for a failed export in a catch %s",
    async (place) => {
      const apologize = vi.fn();
      const offboard = defineJob({
        ...parent,
        async run(job) {
          const children = await job.all('export', exportShop, [request('acme', 'a')]);
          const check = () => children.results().toArray().then(Boolean, apologize);
          if (place === 'outside a step') await check();
          await job.call('erase', tenantAction, erasure);
          await job.step('check', check);
        },
      });
      await using local = await startLocal({ jobs: [exportShop, offboard] });

      await local.jobs.submit(offboard, submission);
      await local.clock.advance(days(2));

      expect(apologize).not.toHaveBeenCalled();
      expect(await local.jobs.get(offboard, 'o')).toMatchObject({
        failure: { code: 'child-deleted' },
      });
    },
  );

  it('can be finished as its error advises', async () => {
    let readsResults = true;
    const offboard = defineJob({
      ...parent,
      async run(job) {
        const children = await job.all('export', exportShop, [request('acme', 'a')]);
        if (readsResults) await children.results().toArray();
        await job.call('erase', tenantAction, erasure);
        await job.call('reopen', tenantAction, { input: { tenant: 'acme', action: 'reopen' } });
      },
    });
    await using local = await startLocal({ jobs: [exportShop, offboard] });
    await local.jobs.submit(offboard, submission);
    await local.clock.advance(days(2));
    const advice = /deploy code that doesn't read that output and retry.*can't repair this job/;
    expect(await local.jobs.get(offboard, 'o')).toMatchObject({
      failure: { message: expect.stringMatching(advice) },
    });

    readsResults = false;
    await local.jobs.retry(offboard, 'o');
    await local.clock.advance(hours(1));

    expect(await getStatus(local, offboard, 'o')).toBe('succeeded');
    expect(await getTenantStatus(local)).toBe('open');
  });

  it("doesn't take a new job with a child's key for that child", async () => {
    const offboard = defineJob({
      ...parent,
      async run(job) {
        const children = await job.all('export', exportShop, [request('acme', 'a', 'old')]);
        await children.results().toArray();
        await job.call('erase', tenantAction, erasure);
      },
    });
    await using local = await startLocal({ jobs: [exportShop, offboard] });
    await local.jobs.submit(offboard, submission);
    await local.clock.advance(minutes(5));
    await act(local, 'reopen');
    await local.clock.advance(days(2));

    await local.jobs.submit(exportShop, request('acme', 'a', 'new'));
    await local.runUntilIdle();
    await local.jobs.retry(offboard, 'o');
    await local.runUntilIdle();

    expect(await local.jobs.get(offboard, 'o')).toMatchObject({
      failure: { code: 'child-deleted' },
    });
  });

  it('still reads them during the erasure, until they are deleted', async () => {
    const offboard = defineJob({
      ...parent,
      async run(job) {
        const children = await job.all('export', exportShop, [request('acme', 'a')]);
        const erasing = job.call('erase', tenantAction, erasure);
        await job.sleep('pause', hours(3));
        const count = await job.step('count', async () => {
          return (await children.results().toArray()).length;
        });
        await erasing;
        return job.complete({ output: count });
      },
    });
    await using local = await startLocal({ jobs: [exportShop, offboard] });

    await local.jobs.submit(offboard, submission);
    await local.clock.advance(days(2));

    expect(await local.jobs.get(offboard, 'o')).toMatchObject({ output: 1 });
  });
});
