// Closes and then erases the large tenant of shop.ts, while the small tenants keep submitting jobs.

import { days, minutes, seconds, tenantAction } from 'lanekeeper';
import { tables } from '../../lib/core/stored/names.ts';
import { tenantRowKey } from '../../lib/core/stored/tenant-keys.ts';
import { countRequests, subtract, type Usage } from '../usage.ts';
import { largeTenant, Shop } from './shop.ts';

interface Phase {
  /** How long the tenant took to reach the action's status. */
  readonly seconds: number;
  readonly usage: Usage;
  readonly worstWaits: ReturnType<Shop['findWorstWaits']>;
  /** For each step of the clock, whether the small tenants submitted jobs. */
  readonly traffic: readonly boolean[];
}

export interface Result {
  readonly size: number;
  readonly baselineWaits: Phase['worstWaits'];
  readonly close: Phase;
  readonly erase: Phase;
  /** The peak of the whole process, which includes the simulated table and its stream. */
  readonly megabytes: number;
}

const step = seconds(5);

/** The baseline has this length. An action is watched for at least as long, so that we see the work that it leaves. */
const busySteps = minutes(30) / step;
const maxSteps = days(3) / step;

/**
 * Simulating constant traffic for a day would take too long. So after `busySteps`, the small tenants submit jobs every
 * ten minutes, and after each step with more than `busyRequests`, such as one in which the cleanup function runs.
 */
const quietSteps = minutes(10) / step;
const busyRequests = 500;

export async function closeAndErase(size: number): Promise<Result> {
  await using shop = new Shop();
  await shop.fill(size);
  shop.local.network.isSlow = true;

  const startedAt = shop.local.clock.now();
  await replay(shop, Array<boolean>(busySteps).fill(true));
  const baselineWaits = shop.findWorstWaits(startedAt);
  const close = await runAction(shop, 'close');
  const erase = await runAction(shop, 'erase');

  const rows = shop.local.parts.store.rawRows(tables.jobs);
  const left = rows.filter(({ tenant }) => tenant === largeTenant).length;
  if (left > 0) throw new Error(`the erasure has left ${left} of ${size} jobs`);
  return {
    size,
    baselineWaits,
    close: await subtractTraffic(close),
    erase: await subtractTraffic(erase),
    megabytes: process.resourceUsage().maxRSS / 1_024,
  };
}

async function replay(shop: Shop, traffic: Phase['traffic']): Promise<void> {
  for (const hasTraffic of traffic) await takeStep(shop, hasTraffic);
}

async function takeStep(shop: Shop, hasTraffic: boolean): Promise<void> {
  if (hasTraffic) await shop.submitProbes();
  await shop.pass(step);
}

async function runAction(shop: Shop, action: 'close' | 'erase'): Promise<Phase> {
  const [startedAt, before] = [shop.local.clock.now(), shop.local.readUsage()];
  await shop.local.jobs.submit(tenantAction, {
    key: action,
    input: { tenant: largeTenant, action },
  });
  const traffic: boolean[] = [];
  let endedAt: number | undefined;
  let isBusy = true;
  while (endedAt === undefined || isBusy) {
    if (traffic.length > maxSteps) throw new Error(`"${action}" hasn't ended after three days`);
    const hasTraffic = isBusy || traffic.length % quietSteps === 0;
    const requests = countRequests(shop.local.readUsage());
    traffic.push(hasTraffic);
    await takeStep(shop, hasTraffic);
    const newRequests = countRequests(shop.local.readUsage()) - requests;
    isBusy = traffic.length < busySteps || newRequests > busyRequests;
    if (shop.local.row(tables.jobs, tenantRowKey(largeTenant))?.['status'] === `${action}d`)
      endedAt ??= shop.local.clock.now();
  }
  return {
    seconds: (endedAt - startedAt) / 1_000,
    usage: subtract(shop.local.readUsage(), before),
    worstWaits: shop.findWorstWaits(startedAt),
    traffic,
  };
}

/** Leaves out what the small tenants' jobs use, by repeating them in an app without the large tenant. */
async function subtractTraffic(phase: Phase): Promise<Phase> {
  await using shop = new Shop();
  shop.local.network.isSlow = true;
  await replay(shop, phase.traffic);
  return { ...phase, usage: subtract(phase.usage, shop.local.readUsage()) };
}
