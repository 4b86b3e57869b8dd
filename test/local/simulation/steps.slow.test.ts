import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { days, defineJob, minutes, seconds } from '../../../lib/index.ts';
import type { SimulateSettings } from '../../../lib/local/index.ts';
import type { SimulatedEnvironment } from '../../../lib/local/simulation/plan.ts';
import { simulateWithCheckers } from '../../proofs/simulation/checkers/simulate.ts';
import { orderJob } from '../../support/order-job.ts';

/** The checkers make sure that no saved step runs again. */
async function simulateOrder(
  isApproved: boolean,
  settings: Pick<SimulateSettings, 'seeds' | 'faults'>,
  addFault?: (local: SimulatedEnvironment) => void,
) {
  let calls: [key: string, step: string][] = [];
  const callCounts = new Set<number>();
  const order = orderJob(async (step, { idempotencyKey }) => {
    calls.push([idempotencyKey, step]);
    return { id: `${step}-1` };
  });
  const result = await simulateWithCheckers({
    jobs: [order],
    ...settings,
    async scenario(local, random) {
      calls = [];
      addFault?.(local);
      await local.jobs.submit(order, { key: 'a', input: { id: 'order-1', total: 40 } });
      await local.clock.advance(seconds(Math.floor(random.fraction() * 600)));
      if (isApproved)
        await local.jobs.notify(order, 'a', {
          name: 'approval',
          id: 'r1',
          data: { approved: true },
        });
    },
    async check({ jobs }) {
      expect([...new Map(calls).values()]).toEqual(['charge', isApproved ? 'ship' : 'refund']);
      expect(await jobs.get(order, 'a')).toMatchObject(
        isApproved ? { output: { payment: 'charge-1' } } : { failure: { code: 'not-approved' } },
      );
      callCounts.add(calls.length);
    },
  });
  if (result.kind === 'failed') throw new Error(`seed ${result.seed}: ${result.trace}`);
  return { callCounts, hasCrashed: 'fault crash' in result.counts };
}

describe.each([true, false])('a simulated order (approved: %s)', (isApproved) => {
  it('uses one idempotency key per step under random faults', async () => {
    const faults = ['crash', 'freeze', 'loseResponse', 'deliverTwice', 'arriveLate'] as const;

    expect(await simulateOrder(isApproved, { seeds: 30, faults })).toMatchObject({
      hasCrashed: true,
    });
  });
});

describe('a simulation', () => {
  it('runs a fault that the scenario injects itself', async () => {
    const run = await simulateOrder(true, { seeds: 1, faults: [] }, ({ faults }) =>
      faults.crash({ at: 'save', when: 'before' }),
    );

    // A crash between a request and its save repeats that request.
    expect(run).toEqual({ hasCrashed: true, callCounts: new Set([3]) });
  });

  it('stops the schedules after the scenario, and lets their jobs sleep for months', async () => {
    const remind = defineJob({
      name: 'remind',
      input: v.null(),
      schedules: {
        first: { cron: '10 * * * *', input: null },
        second: { cron: '20,30 * * * *', input: null },
      },
      async run(job) {
        await job.sleep('trial', days(90));
      },
    });

    const result = await simulateWithCheckers({
      jobs: [remind],
      seeds: 3,
      faults: [],
      scenario: ({ clock }) => clock.advance(minutes(25)),
    });

    expect(result).toMatchObject({ kind: 'passed', counts: { 'telemetry job-succeeded': 3 * 2 } });
  });
});
