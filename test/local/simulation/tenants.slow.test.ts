import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, defineQueue, hours, seconds, tenantAction } from '../../../lib/index.ts';
import { type SimulateSettings, simulate } from '../../../lib/local/index.ts';
import { simulateWithCheckers } from '../../proofs/simulation/checkers/simulate.ts';

const shop = v.object({ shop: v.string() });

const sync = defineJob({
  name: 'sync',
  input: shop,
  tenant: (input) => input.shop,
  async run(job) {
    await job.sleep('pause', hours(3));
  },
});

/** Two shops have a job each, and a webhook says that one of them is leaving. */
function leave(action: 'close' | 'erase'): Omit<SimulateSettings, 'seeds'> {
  const webhooks = defineQueue({
    name: 'webhooks',
    schema: shop,
    uses: [tenantAction],
    handle: async (_, { done }) =>
      done({ writes: [{ submit: tenantAction, key: 'left', input: { tenant: 'acme', action } }] }),
  });
  return {
    jobs: [sync],
    queues: [webhooks],
    async scenario(local, random) {
      for (const key of ['acme', 'birch'])
        await local.jobs.submit(sync, { key, input: { shop: key } });
      await local.clock.advance(seconds(Math.floor(random.fraction() * 3)));
      await local.queue(webhooks).send({ shop: 'acme' }, { group: 'acme' });
    },
  };
}

describe('simulate with tenants', () => {
  it.each([
    ['close', 'closed'],
    ['erase', 'erased'],
  ] as const)('runs until the action %s has ended', async (action, status) => {
    const result = await simulateWithCheckers({
      ...leave(action),
      seeds: 4,
      async check({ jobs }) {
        expect(await jobs.getTenant('acme')).toMatchObject({ status });
        expect((await jobs.get(sync, 'acme')) === undefined).toBe(action === 'erase');
        expect(await jobs.get(sync, 'birch')).toMatchObject({ status: 'succeeded' });
      },
    });

    expect(result).toMatchObject({ kind: 'passed', counts: { [`tenants ${status}`]: 4 } });
  });

  it('shows in the trace of a failed run when the tenant was closed', async () => {
    const result = await simulate({
      ...leave('close'),
      seeds: 1,
      faults: [],
      async check({ jobs }) {
        expect(await jobs.get(sync, 'acme')).toMatchObject({ status: 'succeeded' });
      },
    });

    expect(result).toMatchObject({
      kind: 'failed',
      trace: expect.stringMatching(/the tenant is now closing[\s\S]*the tenant is now closed/),
    });
  });
});
