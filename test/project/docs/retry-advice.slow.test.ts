// Each story runs with the advice of "Repair failed jobs", and with the shortcuts that show why the advice is needed.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { days, defineJob, hours, permanent } from '../../../lib/index.ts';
import { parseJsonLines } from '../../support/cli.ts';
import type { Edit } from './examples.ts';
import {
  failOrder,
  loadCleanUp,
  loadEagerCleanUp,
  loadPurchase,
  order,
  startPurchases,
  startShop,
} from './repairs.ts';

const plainRetry = 'jobs retry purchase order-1';
const retryFromCharge = `${plainRetry} --from charge --yes`;
const cancel = 'jobs cancel purchase order-1';
const once = { paid: 1, shipped: 1 };

describe('"Before you retry", beside a consumer that cleans up', () => {
  describe('if nothing was undone', () => {
    it.each([
      'a bug in the charge',
      'a bug after the charge',
      'a bug after the shipment',
      'an expected failure',
    ] as const)('needs only a plain retry after %s', async (fault) => {
      const { local, lanekeeper, partner, purchase } = await failOrder(fault);

      await lanekeeper(plainRetry);
      await local.clock.advance(days(3));

      expect(await local.jobs.get(purchase, 'order-1')).toMatchObject({ status: 'succeeded' });
      expect(partner.count()).toEqual(once);
    });

    it('against the advice: charges twice with a needless --from', async () => {
      const { operate, partner } = await failOrder('a bug after the charge');

      await operate(retryFromCharge);

      expect(partner.count()).toEqual({ paid: 2, shipped: 1 });
    });
  });

  describe('if a saved step was undone', () => {
    it.each([
      ['charges anew with --from after a refund by hand', retryFromCharge, 1],
      ['against the advice: ships unpaid after a plain retry', plainRetry, 0],
    ])('%s', async (_, command, paid) => {
      const { operate, partner } = await failOrder('a bug after the charge');
      partner.refundByHand();

      await operate(command);

      expect(partner.count()).toEqual({ paid, shipped: 1 });
    });

    it('against the advice: ships unpaid after a retry from the shipment', async () => {
      const { operate, partner } = await failOrder('a bug in the shipment');

      await operate(`${plainRetry} --from ship-${partner.list('charges')[0]?.id} --yes`);

      expect(partner.count()).toEqual({ paid: 0, shipped: 1 });
    });

    it('refuses a plain retry after a catch has refunded, and charges anew with --from', async () => {
      const { operate, partner } = await failOrder('a bug in the shipment');

      await expect(operate(plainRetry)).rejects.toThrow('retry-needs-step');
      await operate(retryFromCharge);

      expect(partner.count()).toEqual(once);
    });
  });

  describe('if that consumer undoes on failed', () => {
    const redrive = 'dead-letters redrive clean-up';

    it.each([
      ['charges once if the refund is redriven before the retry', [redrive, retryFromCharge], 1],
      [
        'against the advice: charges twice if the refund is redriven afterwards',
        [retryFromCharge, redrive],
        2,
      ],
    ])('%s', async (_, commands, paid) => {
      const { operate, partner } = await failOrder('a bug after the charge', (shop) => {
        shop.deploy(loadEagerCleanUp());
        shop.partner.refusals.set('refunds', 500);
      });

      await operate(...commands);

      expect(partner.count()).toEqual({ paid, shipped: 1 });
    });
  });

  describe('if a job is cancelled after a refund by hand', () => {
    async function refundFailedOrder() {
      const shop = await failOrder('a bug after the charge');
      shop.partner.refundByHand();
      return shop;
    }

    it('refunds once if the consumer skips its key', async () => {
      const { deploy, operate, partner } = await refundFailedOrder();

      deploy(loadCleanUp(['const current', "if (job.key === 'order-1') return; $&"]));
      await operate(cancel);

      expect(partner.list('refunds')).toHaveLength(1);
    });

    it('leaves a dead letter if the provider refuses the second refund', async () => {
      const { lanekeeper, operate, partner } = await refundFailedOrder();
      partner.refusals.set('refunds', 400);

      await operate(cancel);

      expect(await lanekeeper('dead-letters list clean-up')).toContain('http-400');
    });

    it('against the advice: refunds twice with neither', async () => {
      const { operate, partner } = await refundFailedOrder();

      await operate(cancel);

      expect(partner.list('refunds')).toHaveLength(2);
    });
  });

  describe('if a person has refunded a charge that was never saved', () => {
    it.each([
      ['charges and ships once after a cancel and a new key', ['cancel', 'submit'], once],
      ['against the advice: ships twice without the cancel', ['submit'], { paid: 1, shipped: 2 }],
      ['against the advice: ships unpaid with neither', [], { paid: 0, shipped: 1 }],
    ])('%s', async (_, actions: string[], expected) => {
      const { local, operate, partner, purchase } = await failOrder('a bug in the charge');
      partner.refundByHand();
      await expect(operate(retryFromCharge)).rejects.toThrow(/step-missing.*undone.*new key/);

      if (actions.includes('cancel')) await operate(cancel);
      if (actions.includes('submit'))
        await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
      await operate('jobs retry purchase --status failed --yes');
      await local.clock.advance(days(3));

      expect(partner.count()).toEqual(expected);
      expect(partner.list('reviews')).toHaveLength(actions.includes('cancel') ? 1 : 0);
    });

    it('against the advice: ships unpaid even after a retry from an earlier step', async () => {
      const addStep: Edit = ['const payment', "await job.step('reserve', () => {}); $&"];
      const { local, lanekeeper, partner, purchase } = startPurchases(loadPurchase(addStep));
      partner.lostAnswers.add('charges');
      await local.jobs.submit(purchase, { key: 'order-1', input: order });
      await local.clock.advance(days(2));
      partner.lostAnswers.clear();
      partner.refundByHand();

      await lanekeeper(`${plainRetry} --from reserve --yes`);
      await local.clock.advance(hours(1));

      expect(partner.count()).toEqual({ paid: 0, shipped: 1 });
    });
  });
});

describe('"Before you retry", if a saved step has used a wrong value', () => {
  it.each([
    ['withdraws the corrected amount after an undo and --from', true, { from: 'withdraw' }, 100],
    [
      'against the advice: withdraws both amounts without the undo',
      false,
      { from: 'withdraw' },
      1100,
    ],
    ['against the advice: withdraws the wrong amount with neither', false, {}, 1000],
  ])('%s', async (_, undoes, options, withdrawn) => {
    const cents = { withdrawn: 0, paidOut: 0 };
    const payout = defineJob({
      name: 'payout',
      input: z.number(),
      async run(job) {
        await job.step('withdraw', () => {
          cents.withdrawn += job.input;
        });
        await job.step('transfer', () => {
          if (job.input > 500) throw permanent('too-much', 'the bank refuses the amount');
          cents.paidOut += job.input;
        });
      },
    });
    const { local } = startShop([payout]);
    await local.jobs.submit(payout, { key: 'a', input: 1000 });
    await local.clock.advance(hours(1));

    if (undoes) cents.withdrawn -= 1000;
    await local.jobs.retry(payout, 'a', { input: 100, ...options });
    await local.clock.advance(hours(1));

    expect(cents).toEqual({ withdrawn, paidOut: 100 });
  });

  it("selects only the jobs of one bug with the page's pipeline", async () => {
    const page = readFileSync('docs/guides/repair-failed-jobs.md', 'utf8');
    const [, listCommand = ''] = /lanekeeper (jobs list .* --json)/.exec(page) ?? [];
    const invoice = defineJob({
      name: 'invoice',
      input: z.string(),
      run: ({ input }) => Promise.reject(new TypeError(input)),
    });
    const { local, lanekeeper } = startShop([invoice]);
    // The page's command selects `TypeError.3dcf08`, whose ending is a hash of the error's message. So the first job
    // fails with the message that the page shows, and the second with another one.
    await local.jobs.submit(invoice, { key: 'inv-29', input: 'order inv-29 has no total' });
    await local.jobs.submit(invoice, { key: 'inv-30', input: 'the customer has no name' });
    await local.clock.advance(hours(1));

    expect(parseJsonLines(await lanekeeper(listCommand))).toMatchObject([{ key: 'inv-29' }]);
  });
});

describe('"I have cancelled jobs by mistake"', () => {
  it('charges and ships once under a new key, if the job never started or was wholly undone', async () => {
    const { local, lanekeeper, operate, partner, purchase } =
      await failOrder('a bug after the charge');
    await operate('queues pause purchase');
    await local.jobs.submit(purchase, { key: 'order-2', input: order });
    await operate('jobs cancel purchase --since 1d --yes', 'queues resume purchase');

    for (const key of ['order-1', 'order-2']) {
      const { data } = JSON.parse(await lanekeeper(`jobs show purchase ${key} --data --json`));
      await local.jobs.submit(purchase, { key: `${key}-again`, input: data.input.value });
    }
    await local.clock.advance(days(3));

    expect(partner.count()).toEqual({ paid: 2, shipped: 2 });
  });
});
