// Tests the cases of tenants that the scenario in this folder doesn't reach. covered-by-tests.ts refers to them.

import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { days, defineJob, defineQueue } from '../../../../lib/index.ts';
import { createEngine } from '../../../../lib/jobs/engine/create-engine.ts';
import type { ActionRun } from '../../../../lib/jobs/tenants/action-run.ts';
import { findUnassignedJobs } from '../../../../lib/jobs/tenants/unassigned-jobs.ts';
import { startLocal } from '../../../../lib/local/index.ts';

const sync = defineJob({ name: 'sync', input: v.string(), tenant: (shop) => shop, async run() {} });

describe('the search for jobs without a tenant', () => {
  it('pauses when its attempt runs out of time, and continues from its bookmarks', async () => {
    await using local = await startLocal({ jobs: [sync] });
    const requests = Array.from({ length: 100 }, (_, n) => ({ key: `${n}`, input: 'acme' }));
    await local.jobs.submitMany(sync, requests);
    await local.clock.advance(days(2));
    const engine = createEngine(local.backend);
    const run = { engine, mustPause: () => true, noteProgress() {} } as ActionRun;

    const kinds: string[] = [];
    for (let attempts = 0; attempts < 10; attempts++)
      kinds.push((await findUnassignedJobs(run, { sync: ['sync'] })).kind);

    expect([kinds[0], kinds.at(-1)]).toEqual(['paused', 'none']);
  });
});

describe('a queue without a job in its uses', () => {
  it('is refused the status of a tenant', async () => {
    const errors: unknown[] = [];
    const webhooks = defineQueue({
      name: 'webhooks',
      schema: v.string(),
      async handle(_, { jobs }) {
        await jobs.getTenant('acme').catch((error: unknown) => errors.push(error));
      },
    });
    await using local = await startLocal({ jobs: [sync], queues: [webhooks] });

    await local.queue(webhooks).send('left', { group: 'acme' });
    await local.runUntilIdle();

    expect(errors).toMatchObject([{ code: 'not-in-uses' }]);
  });
});
