import { describe, expect, it } from 'vitest';
import { days, hours, seconds } from '../../../lib/index.ts';
import { type FaultTarget, type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { orderJob } from '../../support/order-job.ts';

const input = { id: 'order-1', total: 40 };

async function runOrder(isApproved: boolean, crash: FaultTarget) {
  const calls: { step: string; key: string; wasSaved: boolean }[] = [];
  const order = orderJob(async (step, { idempotencyKey: key }) => {
    const { kind }: { kind: string } = await local.jobs.readStep(order, 'a', step);
    calls.push({ step, key, wasSaved: kind === 'saved' });
    return { id: `${step}-1` };
  });
  await using local: LocalEnvironment = await startLocal({ jobs: [order], workers: 1 });
  local.faults.crash(crash);
  await local.jobs.submit(order, { key: 'a', input });
  await local.clock.advance(hours(1));
  if (isApproved)
    await local.jobs.notify(order, 'a', { name: 'approval', id: 'r1', data: { approved: true } });
  await local.clock.advance(isApproved ? hours(25) : days(3));
  return {
    calls,
    view: await local.jobs.get(order, 'a'),
    hasCrashed: local.triggeredFaults().length > 0,
  };
}

describe('an order', () => {
  it.each([
    [true, ['charge', 'ship'], { status: 'succeeded', output: { payment: 'charge-1' } }],
    [false, ['charge', 'refund'], { status: 'failed', failure: { code: 'not-approved' } }],
  ])(
    'uses one idempotency key per step and repeats no saved step, wherever its worker crashes (approved: %s)',
    async (isApproved, steps, end) => {
      const callCounts = new Set<number>();
      for (let step = 1; ; step++) {
        const crash = { step, functionName: 'job-order', worker: 1 };
        const { calls, view, hasCrashed } = await runOrder(isApproved, crash);

        expect(view, `crash ${step}`).toMatchObject(end);
        const stepsByKey = new Map(calls.map((call) => [call.key, call.step]));
        expect([...stepsByKey.values()]).toEqual(steps);
        expect(calls.filter(({ wasSaved }) => wasSaved)).toEqual([]);
        callCounts.add(calls.length);
        if (!hasCrashed) break;
      }
      // A crash between a request and its save repeats that request.
      expect(callCounts).toEqual(new Set([2, 3]));
    },
  );

  it('lets the next order start within a second while it waits', async () => {
    const keys = new Set<string>();
    const order = orderJob(async (id, { idempotencyKey }) => {
      keys.add(idempotencyKey);
      return { id };
    });
    await using local = await startLocal({ jobs: [order], batchSize: 1 });
    for (const key of ['a', 'b']) await local.jobs.submit(order, { key, input });

    await local.clock.advance(seconds(1));

    expect(keys.size).toBe(2);
    for (const key of ['a', 'b'])
      expect(await local.jobs.get(order, key)).toMatchObject({ status: 'waiting' });
  });
});
