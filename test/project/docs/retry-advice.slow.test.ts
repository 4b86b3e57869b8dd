// Each story runs with the runbook's advice, and with the shortcuts that show why the advice is needed.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { days, defineJob, hours, minutes, permanent } from '../../../lib/index.ts';
import { parseJsonLines } from '../../support/cli.ts';
import { loadPurchase, order, startPurchases, startShop } from './repairs.ts';

describe('"Before you retry", beside a consumer that cleans up', () => {
  const bug = "throw new TypeError('a bug');";
  const bugs = {
    'in the charge': (code: string) =>
      code.replace('job.input, step)', `$&.then(() => { ${bug} })`),
    'after the charge': (code: string) => code.replace('try {', `${bug} $&`),
    'in the shipment': (code: string) =>
      code.replace("post('shipments', order, step)", `{ ${bug} }`),
    'after the shipment': (code: string) => code.replace(/throw error;\s+}/, `$& ${bug}`),
  };

  /** Lets one order fail with a bug, and then deploys the fix. */
  async function failOrder(place: keyof typeof bugs, { refusesRefunds = false } = {}) {
    const shop = startPurchases(loadPurchase(bugs[place]));
    if (refusesRefunds) shop.partner.refusals.set('refunds', 500);
    await shop.local.jobs.submit(shop.purchase, { key: 'order-1', input: order });
    await shop.local.clock.advance(hours(1));
    expect(await shop.local.jobs.get(shop.purchase, 'order-1')).toMatchObject({ status: 'failed' });
    shop.partner.refusals.clear();
    shop.deploy(loadPurchase());
    return shop;
  }

  const plainRetry = 'jobs retry purchase order-1';
  const retryFromCharge = `${plainRetry} --from charge --yes`;
  const redrive = 'dead-letters redrive clean-up';

  it.each([
    [
      'against the advice: ships a refunded order unpaid after a plain retry',
      'after the charge',
      plainRetry,
      { paid: 0, shipped: 1 },
    ],
    [
      'charges a refunded order anew with --from',
      'after the charge',
      retryFromCharge,
      { paid: 1, shipped: 1 },
    ],
    [
      'charges anew with --from after a catch refunded',
      'in the shipment',
      retryFromCharge,
      { paid: 1, shipped: 1 },
    ],
    [
      'repeats an unsaved charge under its key',
      'in the charge',
      plainRetry,
      { paid: 1, shipped: 1 },
    ],
    [
      'needs only a plain retry if nothing was undone',
      'after the shipment',
      plainRetry,
      { paid: 1, shipped: 1 },
    ],
    [
      'against the advice: charges twice with a needless --from',
      'after the shipment',
      retryFromCharge,
      { paid: 2, shipped: 2 },
    ],
  ] as const)('%s', async (_, place, command, expected) => {
    const { local, lanekeeper, partner, purchase } = await failOrder(place);

    await lanekeeper(command);
    await local.clock.advance(days(3));

    expect(await local.jobs.get(purchase, 'order-1')).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual(expected);
  });

  it.each([
    ['charges once if the refund is redriven before the retry', [redrive, retryFromCharge], 1],
    [
      'against the advice: charges twice if the refund is redriven afterwards',
      [retryFromCharge, redrive],
      2,
    ],
  ])('%s', async (_, commands, paid) => {
    const shop = await failOrder('after the charge', { refusesRefunds: true });

    for (const command of commands) {
      await shop.lanekeeper(command);
      await shop.local.clock.advance(hours(1));
    }

    expect(shop.partner.count()).toEqual({ paid, shipped: 1 });
  });

  describe('if a person has refunded a charge that was never saved', () => {
    it.each([
      [
        'charges and ships once after a cancel and a new key',
        ['cancel', 'submit'],
        { paid: 1, shipped: 1 },
      ],
      ['against the advice: ships twice without the cancel', ['submit'], { paid: 1, shipped: 2 }],
      ['against the advice: ships unpaid with neither', [], { paid: 0, shipped: 1 }],
    ])('%s', async (_, actions: string[], expected) => {
      const { local, lanekeeper, partner, purchase } = await failOrder('in the charge');
      partner.refundByHand();
      await expect(lanekeeper(retryFromCharge)).rejects.toThrow('step-missing');

      if (actions.includes('cancel')) await lanekeeper('jobs cancel purchase order-1');
      if (actions.includes('submit'))
        await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
      await lanekeeper('jobs retry purchase --status failed --yes');
      await local.clock.advance(days(3));

      expect(partner.count()).toEqual(expected);
      expect(partner.list('reviews')).toHaveLength(1);
    });

    it('against the advice: ships unpaid even after a retry from an earlier step', async () => {
      const addStep = (code: string) =>
        code.replace('const payment', "await job.step('reserve', () => {}); $&");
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

describe('"Before you retry", if a parent has made up for its failed child', () => {
  it.each([
    ['pays only the sender after a cancel', 'cancel', ['sender']],
    ['against the advice: pays both sides after a retry', 'retry', ['sender', 'receiver']],
  ])('%s', async (_, action, expected) => {
    const paid: string[] = [];
    const defineCredit = (run: () => Promise<void>) =>
      defineJob({ name: 'credit', input: z.null(), run });
    const credit = defineCredit(() => Promise.reject(new TypeError('a bug')));
    const transfer = defineJob({
      name: 'transfer',
      input: z.null(),
      uses: [credit],
      run: (job) =>
        job
          .call('credit', credit, { input: null })
          .catch(() => job.step('refund', () => void paid.push('sender'))),
    });
    const { local, deploy, lanekeeper } = startShop([transfer, credit]);
    await local.jobs.submit(transfer, { key: 'a', input: null });
    await local.clock.advance(hours(1));
    deploy(defineCredit(async () => void paid.push('receiver')));

    await lanekeeper(`jobs ${action} credit --error TypeError --yes`);
    await local.clock.advance(days(3));

    expect(paid).toEqual(expected);
    expect(await local.jobs.list(credit, { status: 'failed' }).toArray()).toEqual([]);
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

  it.each([
    ['gives a child the corrected price under a new key', 'new key', 100],
    ['against the advice: leaves a child its wrong price after a retry with --from', 'retry', 1000],
  ] as const)('%s', async (_, repair, cents) => {
    let hasBugs = true;
    const paid: number[] = [];
    const credit = defineJob({
      name: 'credit',
      input: z.number(),
      async run({ input }) {
        if (hasBugs) throw new TypeError('a bug');
        paid.push(input);
      },
    });
    const transfer = defineJob({
      name: 'transfer',
      input: z.null(),
      uses: [credit],
      async run(job) {
        const price = await job.step('price', () => (hasBugs ? 1000 : 100));
        await job.call('credit', credit, { input: price });
      },
    });
    const { local, lanekeeper } = startShop([transfer, credit]);
    await local.jobs.submit(transfer, { key: 'a', input: null });
    await local.clock.advance(hours(1));
    hasBugs = false;

    if (repair === 'new key') {
      await lanekeeper('jobs cancel transfer a');
      await local.jobs.submit(transfer, { key: 'a-again', input: null });
    } else await lanekeeper('jobs retry transfer a --from price --yes');
    await local.clock.advance(minutes(1));
    await lanekeeper('jobs retry credit --status failed --yes');
    await local.clock.advance(days(3));

    expect(paid).toEqual([cents]);
  });

  it("selects only the jobs of one bug with the page's pipeline", async () => {
    const runbook = readFileSync('docs/guides/runbook.md', 'utf8');
    const [, listCommand = ''] = /lanekeeper (jobs list .* --json)/.exec(runbook) ?? [];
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
