import { createJobs, hours } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import { defineOrdered, failFirstAttemptOfFirst } from '../support/ordered-job.ts';
import { range, request, submitEach } from '../support/tasks.ts';

describe('the jobs of a group', () => {
  it('keep the order of a list, and are created once if it is submitted again', async () => {
    const { payout, ended } = defineOrdered();
    await using local = await startLocal({ jobs: [payout] });
    const requests = range(50).map((n) => request('ada', n));

    expect(await local.jobs.submitMany(payout, requests.slice(0, 30))).toEqual({ created: 30 });
    expect(await local.jobs.submitMany(payout, requests)).toEqual({ created: 20 });
    await local.runUntilIdle();

    expect(ended).toEqual(range(50));
  });

  it('go on after a failure, and a retry joins their end', async () => {
    const { payout, ended } = defineOrdered(async (job) => {
      if (job.input.n === 1) await job.sleep('pause', hours(1));
      return failFirstAttemptOfFirst(job);
    });
    await using local = await startLocal({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(3));
    await local.runUntilIdle();

    await local.jobs.retry(payout, 'ada-0');
    await local.clock.advance(hours(2));

    expect(ended).toEqual([1, 2, 0]);
  });

  it.each([
    ['continue', 'block', []],
    ['block', 'continue', [1]],
  ] as const)(
    'follow an onFailure that changes from %s to %s while they wait',
    async (before, after, order) => {
      const old = defineOrdered(failFirstAttemptOfFirst, { onFailure: before });
      const { payout, ended } = defineOrdered(failFirstAttemptOfFirst, { onFailure: after });
      await using local = await startLocal({ jobs: [payout] });

      await createJobs(local.backend).submitMany(old.payout, [
        request('ada', 0),
        request('ada', 1),
      ]);
      await local.clock.advance(hours(3));

      expect(ended).toEqual(order);
      expect(local.telemetry('wait-repaired')).toEqual([]);
    },
  );

  it.each([
    ['retry', [0, 1, 2]],
    ['cancel', [1, 2]],
  ] as const)('are blocked by a failure until a %s', async (action, order) => {
    const { payout, ended } = defineOrdered(failFirstAttemptOfFirst, { onFailure: 'block' });
    await using local = await startLocal({ jobs: [payout] });
    await submitEach(local, payout, 'ada', range(3));
    await local.clock.advance(hours(3));
    expect(ended).toEqual([]);
    const failed = await local.jobs.get(payout, 'ada-0');
    expect(local.telemetry('group-blocked')[0]).toMatchObject({ job: failed?.id });

    expect(await local.jobs[action](payout, 'ada-0')).toMatchObject({
      status: action === 'retry' ? 'queued' : 'cancelled',
    });
    await local.runUntilIdle();

    expect(ended).toEqual(order);
  });
});
