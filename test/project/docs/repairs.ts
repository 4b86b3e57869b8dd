// What the tests of the pages for operators share: a deployment in memory, and the guides' purchase with its partner.

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { days, hours, milliseconds } from '../../../lib/core/time.ts';
import type { Consumer, Job, Queue } from '../../../lib/index.ts';
import { makeReplaceable } from '../../jobs/scenarios/deployments.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { type Edit, loadExample, serve } from './examples.ts';

export type Shop = ReturnType<typeof startShop>;

/** Starts a deployment that lasts for one test. */
export function startShop(
  jobs: readonly Job[],
  consumers: readonly Consumer[] = [],
  queues: readonly Queue[] = [],
) {
  const deployed = new Map<string, Job | Consumer>();
  const wrap = <Definition extends Job | Consumer>(first: Definition) =>
    makeReplaceable(first, () => deployed.get(first.name) ?? first);
  const { local, parts, source } = startLocalSource({
    jobs: jobs.map(wrap),
    consumers: consumers.map(wrap),
    queues,
  });
  onTestFinished(() => local[Symbol.asyncDispose]());

  /** Replaces the code of the job or consumer with this name, from its next invocation on. */
  function deploy(definition: Job | Consumer): void {
    deployed.set(definition.name, definition);
  }

  /** Runs a command as a person who answers yes to its question, and returns its output or throws its error. */
  async function lanekeeper(line: string): Promise<string> {
    const command = createCli(source, async () => 'y')(line);
    // `dead-letters redrive` sleeps on the manual clock, and would never return. So we move that clock meanwhile.
    while (!(await Promise.race([command, setImmediate()])))
      await local.clock.advance(milliseconds(1));
    const { code, stdout, stderr } = await command;
    if (code !== 0) throw new Error(`lanekeeper ${line}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Runs commands, and gives the jobs and consumers an hour after each. */
  async function operate(...lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      await lanekeeper(line);
      await local.clock.advance(hours(1));
    }
  }

  return { local, parts, deploy, lanekeeper, operate };
}

export const order = { customerId: 'ada', cents: 100 };

export const plainRetry = 'jobs retry purchase order-1';
export const retryFromCharge = `${plainRetry} --from charge`;
export const cancel = 'jobs cancel purchase order-1';

/** What the partner counts after a correct repair of one order. */
export const once = { paid: 1, shipped: 1 };

export const loadPurchase = (...edits: readonly Edit[]): Job =>
  loadExample<{ purchase: Job }>('purchase-or-refund.ts', { edits }).purchase;

export const loadLatePayments = (...edits: readonly Edit[]) =>
  loadExample<{ booking: Job; refundPayment: Job; latePayments: Consumer }>('late-payments.ts', {
    edits,
  });

export const loadCleanUp = (...edits: readonly Edit[]): Consumer =>
  loadExample<{ cleanUp: Consumer }>('clean-up.ts', { edits }).cleanUp;

/** Loads a consumer that breaks the guide's rule: it refunds a job as soon as that has failed. */
export const loadEagerCleanUp = (): Consumer =>
  loadCleanUp([/type === 'purchase\.failed'/g, 'false']);

/** Loads the consumer with the line that "Cancel a job that was already refunded" adds to it. */
export const loadCleanUpThatSkips = (key: string): Consumer =>
  loadCleanUp([/async handle\(.*\{\n/, `$& if (job.key === '${key}') return;`]);

/** Starts the purchase of "Undo failed work" beside the consumer `clean-up`. */
export function startPurchases(purchase = loadPurchase(), otherJobs: readonly Job[] = []) {
  const shop = startShop([purchase, ...otherJobs], [loadCleanUp()]);
  return { ...shop, purchase, partner: startPartner() };
}

const bug = "throw new TypeError('a bug');";

/** Each of these edits makes the purchase fail. */
export const faults = {
  'a bug in the charge': ['job.input, step)', `$&.then(() => { ${bug} })`],
  'a bug after the charge': ['try {', `${bug} $&`],
  'a bug in the shipment': ["post('shipments', order, step)", `{ ${bug} }`],
  'a bug after the shipment': [/throw error;\s+}/, `$& ${bug}`],
  'an expected failure': [
    'try {',
    "throw require('lanekeeper').permanent('sold-out', 'nothing is left'); $&",
  ],
} satisfies Record<string, Edit>;

export type Purchases = ReturnType<typeof startPurchases>;

/** Lets `order-1` fail, and then deploys the fix. `prepare` runs before the order is submitted. */
export async function failOrder(
  fault: keyof typeof faults,
  prepare?: (shop: Purchases) => unknown,
) {
  const shop = startPurchases(loadPurchase(faults[fault]));
  await prepare?.(shop);
  await shop.local.jobs.submit(shop.purchase, { key: 'order-1', input: order });
  await shop.local.clock.advance(hours(1));
  expect(await shop.local.jobs.get(shop.purchase, 'order-1')).toMatchObject({ status: 'failed' });
  shop.partner.refusals.clear();
  shop.deploy(loadPurchase());
  return shop;
}

/**
 * Follows steps 2 to 5 of "Replace a job" for `order-1`. Somebody then retries whatever is still listed as failed.
 *
 * @param undoByHand - does step 4
 */
export async function replaceOrder(
  { local, operate, purchase }: Purchases,
  undoByHand?: () => void,
): Promise<void> {
  await operate(cancel);
  undoByHand?.();
  await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
  await operate('jobs retry purchase --status failed');
  await local.clock.advance(days(3));
}

/** Answers `fetch` during one test, and acts once for each idempotency key. It ships even an order that was refunded. */
export function startPartner() {
  const records = new Map<
    string,
    { id: string; path: string; paymentId?: string; cents?: number }
  >();
  const list = (path: string) => [...records.values()].filter((record) => record.path === path);
  /** By path, the status with which the partner refuses a request. */
  const refusals = new Map<string, number>();
  /** The paths at which the partner does the work, but answers with a 504. */
  const lostAnswers = new Set<string>();

  function recordByHand(path: string): void {
    const id = `by-hand-${records.size}`;
    records.set(id, { id, path });
  }

  serve(async (url, init) => {
    const path = new URL(String(url)).pathname.slice(1);
    const refusal = refusals.get(path);
    if (refusal !== undefined) return new Response('', { status: refusal });

    const key = new Headers(init?.headers).get('idempotency-key') ?? `none-${records.size}`;
    const { paymentId, cents } = JSON.parse(String(init?.body));
    const record = records.get(key) ?? { id: `id-${records.size}`, path, paymentId, cents };
    records.set(key, record);
    if (lostAnswers.has(path)) return new Response('', { status: 504 });
    const hasShipped = list('shipments').some((shipment) => shipment.paymentId === paymentId);
    // A real provider's answer can be larger than the 4 KB of step values that a cancelled job keeps.
    const details = 'x'.repeat(5_000);
    return Response.json({ id: record.id, status: hasShipped ? 'shipped' : 'cancelled', details });
  });

  return {
    refusals,
    lostAnswers,
    list,
    chargeByHand: () => recordByHand('charges'),
    refundByHand: () => recordByHand('refunds'),
    /** The shipments so far never leave the warehouse, which still remembers their keys. */
    holdShipments() {
      for (const shipment of list('shipments')) shipment.path = 'held';
    },
    /** From now on, a repeated request takes effect again. */
    forgetKeys() {
      const old = [...records.values()];
      records.clear();
      for (const record of old) records.set(record.id, record);
    },
    count: () => ({
      paid: list('charges').length - list('refunds').length,
      shipped: list('shipments').length,
    }),
  };
}
