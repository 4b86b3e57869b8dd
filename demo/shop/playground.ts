import { type Job, type Queue, seconds } from 'lanekeeper';
import type { Playground, Sample } from '../../lib/console/playground/playground.ts';
import { defineShop, poisonAmount, validAmount } from './shop.ts';
import { createTutorials } from './tutorials.ts';

const shopNames = ['Lisbon', 'Nairobi', 'Osaka', 'Quito'] as const;

export function createShopPlayground(): Playground {
  const shop = defineShop();
  const { invoice, order, revenue, payments, refunds } = shop;
  return {
    name: 'shop',
    settings: {
      jobs: [invoice, order],
      queues: [payments, refunds],
      consumers: [revenue],
      timeout: seconds(10),
      batchSize: 1,
    },
    samples: [
      ...createSamples([
        ['Submit 12 invoices', invoice, 12, validAmount],
        ['Submit an order', order, 1, validAmount],
        ['Send 12 payments', payments, 12, validAmount],
        ['Submit an invoice that fails', invoice, 1, poisonAmount],
        ['Send a payment that fails', payments, 1, poisonAmount],
        ['Send a refund that fails', refunds, 1, poisonAmount],
      ]),
      { label: 'Deploy the fix for the failures', run: shop.deployFix },
    ],
    tutorials: createTutorials(shop),
  };
}

type SampleSettings = readonly [label: string, target: Job | Queue, count: number, amount: string];

/** The samples number their jobs and messages from 101, which leaves the lower keys to the tutorials. */
function createSamples(list: readonly SampleSettings[]): readonly Sample[] {
  let number = 100;
  return list.map(([label, target, count, amount]) => ({
    label,
    async run({ local }) {
      for (let index = 0; index < count; index++) {
        const shop = shopNames[index % shopNames.length] ?? shopNames[0];
        const key = `${target.name.replace(/s$/, '')}-${++number}`;
        if (target.kind === 'job')
          await local.jobs.submit(target, { key, input: { shop, amount } });
        else await local.queue(target).send({ id: key, shop, amount }, { group: shop });
      }
    },
  }));
}
