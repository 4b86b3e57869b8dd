import { describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import {
  createJobs,
  days,
  defineJob,
  hours,
  minutes,
  seconds,
  transient,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/start-local.ts';
import { defineOrdered } from '../../support/ordered-job.ts';
import { byCustomer, describeJob, range, request, submitEach, task } from '../../support/tasks.ts';
import { startMetered } from '../scenarios/helpers.ts';

describe('the jobs of a group', () => {
  it.each([seconds(10), seconds(11), days(3)])(
    'end in order if the first sleeps for %d ms',
    async (duration) => {
      const { payout, ended } = defineOrdered(async (job) => {
        if (job.input.n === 0) await job.sleep('pause', duration);
      });
      await using local = startMetered({ jobs: [payout] });
      await submitEach(local, payout, 'ada', range(6));

      await local.clock.advance(duration);
      await local.runUntilIdle();

      expect(ended).toEqual(range(6));
      expect(local.listSemaphoreRows()).toEqual([]);
    },
  );

  it('end in order while the stream is dead', async () => {
    const { payout, ended } = defineOrdered();
    await using local = await startLocal({ jobs: [payout] });
    local.faults.outage('stream', minutes(90));
    await submitEach(local, payout, 'ada', range(6));

    await local.clock.advance(seconds(1));

    expect(ended).toEqual(range(6));
    expect(local.events(payout).map(({ job }) => job.key)).toEqual(range(6).map((n) => `ada-${n}`));
  });

  it('wait for a retry and for the startAt of an earlier job, but not for another group', async () => {
    const { payout, ended } = defineOrdered(async ({ input, generation }) => {
      if (input.n === 0 && generation < 3) throw transient('busy', 'try again');
    });
    await using local = await startLocal({ jobs: [payout] });
    const startAt = new Date(local.clock.now() + hours(1));
    await local.jobs.submit(payout, request('ada', 0));
    await local.jobs.submit(payout, { ...request('ada', 1), startAt });
    await local.jobs.submit(payout, request('ada', 2));
    await local.jobs.submit(payout, request('bob', 9));

    await local.runUntilIdle();
    expect(ended).toEqual([9, 0]);
    expect(await describeJob(local, payout, 'ada-2')).toBe('waiting for group');
    await local.clock.advance(hours(1));

    expect(ended).toEqual([9, 0, 1, 2]);
  });

  it('keep the order of the writes that submit them', async () => {
    const { payout, ended } = defineOrdered();
    const planner = defineJob({
      name: 'planner',
      input: task,
      uses: [payout],
      async run(job) {
        const writes = range(4).map((n) => ({ submit: payout, ...request('ada', n) }));
        return job.complete({ writes: writes.reverse() });
      },
    });
    await using local = await startLocal({ jobs: [payout, planner] });
    await local.jobs.submit(planner, request('plan', 0));

    await local.runUntilIdle();

    expect(ended).toEqual([3, 2, 1, 0]);
  });

  it('go on when the holder or a waiting job is cancelled', async () => {
    const { payout, ended } = defineOrdered(async (job) => {
      if (job.input.n === 0) await job.sleep('pause', days(1));
    });
    await using local = startMetered({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(4));
    await local.runUntilIdle();

    await local.jobs.cancel(payout, 'ada-2');
    await local.jobs.cancel(payout, 'ada-0');
    await local.runUntilIdle();

    expect(ended).toEqual([1, 3]);
    expect(local.listSemaphoreRows()).toEqual([]);
  });

  it('go on when a holder whose kind was removed from a shared queue is cancelled', async () => {
    const group = { name: 'seller', key: byCustomer };
    const { payout, ended } = defineOrdered(undefined, group);
    const removed = defineJob({ name: 'removed', input: task, group, run: async () => {} });
    await using local = await startLocal({ jobs: [payout] });
    await createJobs(local.backend).submit(removed, request('ada', 0));
    await local.jobs.submit(payout, request('ada', 1));
    await local.clock.advance(hours(2.5));
    expect(local.telemetry('job-overdue')[0]?.job).toBe(createJobId(payout.name, 'ada-1'));

    await local.jobs.cancel(removed, 'ada-0');
    await local.runUntilIdle();

    expect(ended).toEqual([1]);
  });

  it('are recognized when they are submitted again after their group has changed', async () => {
    const { payout } = defineOrdered();
    const { payout: regrouped } = defineOrdered(undefined, { key: () => 'everybody' });
    await using local = await startLocal({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(2));

    for (const n of range(2))
      expect(await local.jobs.submit(regrouped, request('ada', n))).toMatchObject({
        created: false,
        groupId: 'ada',
      });
  });

  it.each([
    [
      'holder',
      'ada-0',
      [1, 2],
      /job payout-\w+ no longer exists, but was wrongly occupying place 0/,
    ],
    [
      'next job',
      'ada-1',
      [0, 2],
      /job payout-\w+ no longer exists, but was still listed as waiting/,
    ],
  ])('go on, with a report, after their %s was deleted by hand', async (_, key, order, reason) => {
    const { payout, ended } = defineOrdered(async (job) => {
      if (job.input.n === 0) await job.sleep('pause', minutes(5));
    });
    await using local = startMetered({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(3));
    await local.runUntilIdle();

    const row = jobRowKey(createJobId('payout', key));
    await local.backend.store.commit([{ table: tables.jobs, key: row, when: [], kind: 'delete' }]);
    await local.clock.advance(hours(3));

    expect(ended).toEqual(order);
    expect(local.telemetry('wait-repaired')).toMatchObject([{ reason }]);
    expect(local.listSemaphoreRows()).toEqual([]);
  });

  it('go on, with a report, after a waiter row was deleted by hand', async () => {
    const { payout, ended } = defineOrdered(async (job) => {
      if (job.input.n === 0) await job.sleep('pause', hours(3));
    });
    await using local = startMetered({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(3));
    await local.runUntilIdle();

    const { pk, sk } = local.listSemaphoreRows().find((row) => 'job' in row) ?? {};
    const key = { pk: String(pk), sk: String(sk) };
    await local.backend.store.commit([{ table: tables.jobs, key, when: [], kind: 'delete' }]);
    await local.clock.advance(hours(4));

    expect(ended).toEqual([0, 1, 2]);
    expect(local.telemetry('wait-repaired')).toHaveLength(1);
  });

  it('hold up no other group if one of them was edited by hand', async () => {
    const { payout, ended } = defineOrdered((job) => job.sleep('pause', minutes(5)));
    await using local = await startLocal({ jobs: [payout] });
    await local.jobs.submit(payout, request('ada', 0));
    await local.jobs.submit(payout, request('bob', 1));
    await local.runUntilIdle();

    const key = jobRowKey(createJobId('payout', 'ada-0'));
    const set = { reason: 'holiday' };
    await local.backend.store.commit([{ table: tables.jobs, key, when: [], kind: 'update', set }]);
    await local.clock.advance(minutes(30));

    expect(ended).toEqual([1]);
    expect(local.telemetry('row-malformed')).toMatchObject([
      { key: key.pk, reason: '"reason" is missing or invalid' },
    ]);
  });

  it('are refused if two kinds disagree about what a failure does', async () => {
    const { payout } = defineOrdered(undefined, { name: 'seller', onFailure: 'block' });
    const group = { name: 'seller', key: byCustomer };
    const refund = defineJob({ name: 'refund', input: task, group, run: async () => {} });

    await expect(startLocal({ jobs: [payout, refund] })).rejects.toThrow(
      // Another name would let the jobs overlap, and 'continue' would let a refund overtake a failed payout.
      /job "payout" and job "refund" share the group "seller", but the first has onFailure 'block' and the second has 'continue'\. Use the same settings in both jobs\. Choose 'block' if later jobs must wait for a failed one$/,
    );
  });
});
