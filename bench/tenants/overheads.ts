// Measures what tenants cost apart from the jobs that are closed or erased.

import { days, defineJob, minutes, seconds, tenantAction } from 'lanekeeper';
import * as v from 'valibot';
import { type Deployment, deploy, subtract, type Usage } from '../usage.ts';

const input = v.object({ shop: v.string() });
const run = async () => {};
const withoutTenant = defineJob({ name: 'mail', input, run });
const withTenant = defineJob({ name: 'mail', input, tenant: ({ shop }) => shop, run });

/** Returns what the setting `tenant` adds to this many plain jobs. */
export async function measureSetting(count: number): Promise<Usage> {
  async function measure(job: typeof withTenant): Promise<Usage> {
    await using local = deploy([job]);
    local.network.isSlow = true;
    await runJobs(local, job, count);
    return local.readUsage();
  }
  return subtract(await measure(withTenant), await measure(withoutTenant));
}

/**
 * A stack's first erasure reads every stored job, in search of jobs without a tenant. We erase two tenants that have no
 * jobs, after other tenants have run `count` jobs, so the difference between the two erasures is that search.
 */
export async function measureSearch(count: number): Promise<{ search: Usage; erasure: Usage }> {
  await using local = deploy([withTenant]);
  await runJobs(local, withTenant, count);
  await local.clock.advance(days(2));
  local.network.isSlow = true;
  const first = await erase(local, 'first');
  const erasure = await erase(local, 'second');
  return { search: subtract(first, erasure), erasure };
}

async function runJobs(local: Deployment, job: typeof withTenant, count: number): Promise<void> {
  for (let number = 0; number < count; number++) {
    await local.jobs.submit(job, { key: `job-${number}`, input: { shop: `shop-${number % 100}` } });
    if (number % 10 === 9) await local.clock.advance(seconds(1));
  }
  await local.clock.advance(minutes(20));
}

async function erase(local: Deployment, tenant: string): Promise<Usage> {
  const before = local.readUsage();
  await local.jobs.submit(tenantAction, { key: tenant, input: { tenant, action: 'erase' } });
  await local.clock.advance(days(2));
  const usage = subtract(local.readUsage(), before);
  const { status } = await local.jobs.getTenant(tenant);
  if (status !== 'erased') throw new Error(`tenant "${tenant}" is ${status} after two days`);
  return usage;
}
