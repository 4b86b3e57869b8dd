// Erases a tenant in memory. The functions write their real metric lines, which the template's alarms then judge.

import { Stack } from 'aws-cdk-lib';
import * as v from 'valibot';
import { afterEach, expect, it, vi } from 'vitest';
import { withMetrics } from '../../../lib/aws/embedded-metrics.ts';
import { days, defineJob, minutes, tenantAction } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { CloudWatch } from '../cloudwatch.ts';
import { createLanekeeper, memoize, toTemplate } from '../stacks.ts';

const sync = defineJob({
  name: 'sync',
  input: v.string(),
  tenant: (tenant) => tenant,
  async run() {},
});

/** Its child belongs to the tenant, and can't be erased while the parent is unfinished. */
const parent = defineJob({
  name: 'parent',
  input: v.null(),
  uses: [sync],
  async run(job) {
    await job.call('sync', sync, { input: 'acme' });
    await job.sleep('pause', days(30));
  },
});

const jobs = [sync, parent];
const getTemplate = memoize(() => toTemplate(Stack.of(createLanekeeper({ jobs, consumers: [] }))));

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

it.each([
  { ending: 'succeeded', duration: days(1.25), alarms: [] },
  { ending: 'failed', duration: days(3.25), alarms: ['Blocked', 'Failing'] },
])('an erasure that has $ending fires the alarms $alarms', async ({ ending, duration, alarms }) => {
  const cloudWatch = new CloudWatch(getTemplate());
  vi.spyOn(process.stdout, 'write').mockImplementation((line) => {
    // The heartbeats of the built-in functions would only slow the evaluation.
    if (!String(line).includes('"ran"')) cloudWatch.putLine(String(line));
    return true;
  });
  vi.stubEnv('LANEKEEPER_METRICS', '{"construct":"Test/Lanekeeper","name":"lanekeeper-tenant"}');
  await using local = await startLocal({ jobs, observe: withMetrics(() => {}) });
  await local.jobs.submit(sync, { key: 'a', input: 'acme' });
  if (ending === 'failed') await local.jobs.submit(parent, { key: 'p', input: null });
  await local.runUntilIdle();

  await local.jobs.submit(tenantAction, { key: 'e', input: { tenant: 'acme', action: 'erase' } });
  const fired = new Set<string>();
  for (const end = local.clock.now() + duration; local.clock.now() < end;) {
    await local.clock.advance(minutes(5));
    for (const name of cloudWatch.listFiring(local.clock.now(), 0)) fired.add(name);
  }

  expect(await local.jobs.get(tenantAction, 'e')).toMatchObject({ status: ending });
  expect([...fired].filter((name) => !name.endsWith('/Stopped')).sort()).toEqual(
    alarms.map((kind) => `Test/Lanekeeper/lanekeeper-tenant/${kind}`),
  );
});
