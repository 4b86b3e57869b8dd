// The jobs that the tests of retries and cancels share.

import { Readable } from 'node:stream';
import {
  type Attempt,
  type Duration,
  defineJob,
  hours,
  type Job,
  minutes,
  permanent,
} from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import * as z from 'zod';

const notifications = { payment: z.object({ cents: z.number() }) };

export type Order = Attempt<string, never, typeof notifications>;
type Settings = {
  readonly group?: { key: () => string; onFailure: 'block' | 'continue' };
  readonly limit?: { concurrency: number; rate: { count: number; per: Duration } };
  readonly retention?: Duration;
};

export const bug = () => permanent('bug', 'there is a bug');

/** Submits the order `a`, and runs it until it ends or waits. */
export async function submitOrder(
  run: (job: Order) => Promise<unknown>,
  settings: Settings = {},
  runOn: 'lambda' | 'container' = 'lambda',
) {
  const order = defineJob({ name: 'order', input: z.string(), notifications, run, ...settings });
  const local = await startLocal({ jobs: [order], runOn });
  await local.jobs.submit(order, { key: 'a', input: 'first' });
  await local.runUntilIdle();
  return Object.assign(local, {
    order,
    read: () => local.jobs.get(order, 'a'),
    pay: (id: string) => local.jobs.notify(order, 'a', { name: 'payment', id, data: { cents: 5 } }),
    async retry(options?: { from?: string; force?: boolean; input?: string }) {
      await local.jobs.retry(order, 'a', options);
      await local.clock.advance(minutes(2));
      return local.jobs.get(order, 'a');
    },
  });
}

/** Charges, ships, and refunds if that fails. `calls` has the name and the idempotency key of each step that ran. */
export function createShop() {
  const shop = {
    hasBug: true,
    calls: [] as [name: string, key: string][],
    listNames: () => shop.calls.map(([name]) => name).join(' '),
    countKeys: (step: string) =>
      new Set(shop.calls.filter(([name]) => name === step).map(([, key]) => key)).size,
    async run(job: Order) {
      if (job.key !== 'a') return void shop.calls.push([job.key, '']);
      const step = (name: string) =>
        job.step(name, ({ idempotencyKey }) => {
          shop.calls.push([name, idempotencyKey]);
          if (name === 'ship' && shop.hasBug && job.input === 'first') throw bug();
        });
      await step('charge');
      try {
        await step('ship');
      } catch (error) {
        await step('refund');
        throw error;
      }
    },
  };
  return shop;
}

export const plainText = { contentType: 'text/plain' };

export const listFiles = (local: Pick<LocalEnvironment, 'backend'>) =>
  Readable.from(local.backend.bucket.list('results/')).toArray();

/** Starts the job `parent` with the key `p`. It calls a child, and then fails. */
export async function startParent(
  child: Job,
  createRequest: (inAnHour: Date) => { key: string; input: null },
  ...others: Job[]
) {
  const parent: Job = defineJob({
    name: 'parent',
    input: z.number(),
    uses: [child],
    async run(job) {
      await job.step('charge', () => {});
      await job.call('work', child, createRequest(new Date(job.input)));
      throw bug();
    },
  });
  const local = await startLocal({ jobs: [parent, child, ...others] });
  await local.jobs.submit(parent, { key: 'p', input: local.clock.now() + hours(1) });
  await local.runUntilIdle();
  return Object.assign(local, { parent });
}
