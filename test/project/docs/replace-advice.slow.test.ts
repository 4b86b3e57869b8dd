// Follows "Repair failed jobs" where it replaces a job, corrects an input or meets an old notification. Each `describe`
// is named after a heading of that page, except the last, which follows the runbook.

import { describe, expect, it } from 'vitest';
import { days, hours, type Job, minutes, seconds } from '../../../lib/index.ts';
import { type Edit, loadExample } from './examples.ts';
import {
  cancel,
  failOrder,
  faults,
  loadCleanUpThatSkips,
  loadLatePayments,
  loadPurchase,
  once,
  order,
  type Purchases,
  replaceOrder,
  startPartner,
  startPurchases,
  startShop,
} from './repairs.ts';

describe('"Replace a job"', () => {
  it('charges and ships once if the consumer refunds the old job', async () => {
    const shop = await failOrder('a bug after the charge');

    await replaceOrder(shop);

    expect(shop.partner.list('refunds')).toHaveLength(1);
    expect(shop.partner.count()).toEqual(once);
  });

  it.each([
    ['charges and ships once after a refund by hand, if a second refund is prevented', true, 1],
    ['against the advice: refunds twice without step 1', false, 0],
  ])('%s', async (_, prevents, paid) => {
    const shop = await failOrder('a bug after the charge');
    shop.partner.refundByHand();

    if (prevents) shop.deploy(loadCleanUpThatSkips('order-1'));
    await replaceOrder(shop);

    expect(shop.partner.count()).toEqual({ paid, shipped: 1 });
  });

  it.each(['a bug in the charge', 'a bug after the charge'] as const)(
    'against the advice: ships twice without step 2, after %s',
    async (fault) => {
      const { local, operate, partner, purchase } = await failOrder(fault);
      partner.refundByHand();

      await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
      await operate('jobs retry purchase --status failed');
      await local.clock.advance(days(3));

      expect(partner.count()).toEqual({ paid: 1, shipped: 2 });
      expect(partner.list('reviews')).toHaveLength(0);
    },
  );

  it('can see a running job succeed after the cancellation, so that it needs no replacement', async () => {
    const { local, lanekeeper, partner, purchase } = startPurchases();
    const worker = local.faults.freeze({ at: 'save', when: 'after', nth: 2 });
    await local.jobs.submit(purchase, { key: 'order-1', input: order });
    await local.clock.advance(seconds(5));

    await lanekeeper(cancel);
    worker.thaw();
    await local.clock.advance(hours(1));

    expect(await local.jobs.get(purchase, 'order-1')).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual(once);
  });

  it('stops at step 4 for an order that has shipped, which a new job would ship again', async () => {
    const { local, operate, partner, purchase } = await failOrder('a bug after the shipment');

    await operate(cancel);
    expect(partner.count()).toEqual(once);

    await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
    await local.clock.advance(hours(1));
    expect(partner.count()).toEqual({ paid: 2, shipped: 2 });
  });
});

/** The payment `late` arrives while the booking `a` releases its seat, so the booking fails and the consumer refunds. */
async function refundLatePayment(...changes: readonly Edit[]) {
  const load = (...edits: readonly Edit[]) => loadLatePayments(...changes, ...edits);
  const { booking, refundPayment, latePayments } = load();
  const shop = startShop([booking, refundPayment], [latePayments]);
  const { jobs, clock, faults } = shop.local;
  const partner = startPartner();
  async function pay(key: string, id: string): Promise<void> {
    partner.chargeByHand();
    await jobs.notify(booking, key, { name: 'payment', id, data: { cents: 100 } } as never);
  }
  await jobs.submit(booking, { key: 'a', input: { seat: '7A' } });
  const worker = faults.freeze({ at: 'save', when: 'after' });
  await clock.advance(seconds(902));
  await pay('a', 'late');
  worker.thaw();
  await clock.advance(minutes(10));
  expect(partner.list('refunds')).toHaveLength(1);

  return {
    ...shop,
    booking,
    partner,
    pay,
    loadConsumerThatSkips: () =>
      load([/async handle\(.*\{\n/, "$& if (job.key === 'a') return;"]).latePayments,
    count: async () => ({
      paid: partner.count().paid,
      booked: (await jobs.list(booking, { status: 'succeeded' }).toArray()).length,
    }),
  };
}

describe('"A payment that the job was waiting for was refunded"', () => {
  it('books once for one payment if the job is replaced', async () => {
    const { local, deploy, operate, booking, pay, count, loadConsumerThatSkips } =
      await refundLatePayment();

    deploy(loadConsumerThatSkips());
    await operate('jobs cancel booking a');
    await local.jobs.submit(booking, { key: 'a-again', input: { seat: '7A' } });
    await local.clock.advance(minutes(5));
    expect(await count()).toEqual({ paid: 0, booked: 0 });
    await pay('a-again', 'new');
    await local.clock.advance(hours(1));

    expect(await count()).toEqual({ paid: 1, booked: 1 });
  });

  it('against the advice: books unpaid after the retry that the error suggests', async () => {
    const { operate, count } = await refundLatePayment();

    await expect(operate('jobs retry booking a')).rejects.toThrow(/retry-needs-step.*--from/);
    await operate('jobs retry booking a --from payment');

    expect(await count()).toEqual({ paid: 0, booked: 1 });
  });
});

describe('"Cancel a job that was already refunded"', () => {
  async function refundFailedOrder() {
    const shop = await failOrder('a bug after the charge');
    shop.partner.refundByHand();
    return shop;
  }

  it('refunds once if the consumer skips its key', async () => {
    const { deploy, operate, partner } = await refundFailedOrder();

    deploy(loadCleanUpThatSkips('order-1'));
    await operate(cancel);

    expect(partner.list('refunds')).toHaveLength(1);
  });

  it('leaves a dead letter if the provider refuses the second refund', async () => {
    const { lanekeeper, operate, partner } = await refundFailedOrder();
    partner.refusals.set('refunds', 400);

    await operate(cancel);

    expect(await lanekeeper('dead-letters list clean-up')).toContain('http-400');
    expect(partner.list('refunds')).toHaveLength(1);
  });

  it('against the advice: refunds twice with neither', async () => {
    const { operate, partner } = await refundFailedOrder();

    await operate(cancel);

    expect(partner.list('refunds')).toHaveLength(2);
  });
});

describe.each([
  ['refunds once while the provider remembers the key', false, false, 1],
  ['refunds once later, if the consumer skips the job', true, true, 1],
  ['against the advice: refunds twice later', true, false, 2],
])('"Cancel a job long after your code has refunded it": %s', (_, forgets, skips, refunds) => {
  it('after a refund that the job has not saved', async () => {
    const bugInRefund: Edit = ["post('refunds', order, step)", '$&.then(() => undefined)'];
    const { deploy, operate, partner } = await failOrder('a bug in the shipment', (shop) =>
      shop.deploy(loadPurchase(faults['a bug in the shipment'], bugInRefund)),
    );
    if (forgets) partner.forgetKeys();

    if (skips) deploy(loadCleanUpThatSkips('order-1'));
    await operate(cancel);

    expect(partner.list('refunds')).toHaveLength(refunds);
  });

  it('after a refund by a consumer that calls the provider itself', async () => {
    const { deploy, operate, partner, loadConsumerThatSkips } = await refundLatePayment([
      /jobs\.submit\(refundPayment.*/,
      "post('refunds', { paymentId: id }, { idempotencyKey: id, signal: new AbortController().signal });",
    ]);
    if (forgets) partner.forgetKeys();

    if (skips) deploy(loadConsumerThatSkips());
    await operate('jobs cancel booking a');

    expect(partner.list('refunds')).toHaveLength(refunds);
  });
});

/** `order-1` asks for 1,000 cents instead of 100. The provider charges them, and the job then fails. */
async function chargeWrongAmount(fault: keyof typeof faults, ...edits: readonly Edit[]) {
  const shop = startPurchases(loadPurchase(faults[fault], ...edits));
  await shop.local.jobs.submit(shop.purchase, { key: 'order-1', input: { ...order, cents: 1000 } });
  await shop.local.clock.advance(hours(1));
  shop.deploy(loadPurchase(...edits));
  return { ...shop, listCharges: () => shop.partner.list('charges').map(({ cents }) => cents) };
}

/** Does what `jobs retry --input` does. That command needs a config file with the job's schema, which we don't have. */
async function retryWithInput({ local, purchase }: Purchases): Promise<void> {
  await local.jobs.retry(purchase, 'order-1', { input: order });
  await local.clock.advance(hours(1));
}

describe('"A step used a wrong value": it sent the amount and then failed', () => {
  it('charges the corrected amount if the job is replaced', async () => {
    const shop = await chargeWrongAmount('a bug in the charge');

    await replaceOrder(shop, shop.partner.refundByHand);

    expect([shop.listCharges(), shop.partner.count()]).toEqual([[1000, 100], once]);
  });

  it('against the advice: keeps the wrong amount after a retry with --input', async () => {
    const shop = await chargeWrongAmount('a bug in the charge');

    await retryWithInput(shop);

    expect([shop.listCharges(), shop.partner.count()]).toEqual([[1000], once]);
  });
});

describe('"A step used a wrong value": the amount is part of its name', () => {
  const nameAfterAmount: Edit = ["job.step('charge'", "job.step('charge-' + job.input.cents"];

  it.each(['a bug in the charge', 'a bug after the charge'] as const)(
    'charges only the corrected amount if the job is replaced after %s',
    async (fault) => {
      const shop = await chargeWrongAmount(fault, nameAfterAmount);

      await replaceOrder(shop, shop.partner.refundByHand);

      expect([shop.listCharges(), shop.partner.count()]).toEqual([[1000, 100], once]);
    },
  );

  it('against the advice: charges both amounts if that step had failed', async () => {
    const shop = await chargeWrongAmount('a bug in the charge', nameAfterAmount);

    await retryWithInput(shop);

    expect([shop.listCharges(), shop.partner.count().paid]).toEqual([[1000, 100], 2]);
  });

  it('against the advice: fails with steps-changed if that step was saved', async () => {
    const shop = await chargeWrongAmount('a bug after the charge', nameAfterAmount);

    await retryWithInput(shop);

    expect([await shop.local.jobs.get(shop.purchase, 'order-1'), shop.listCharges()]).toMatchObject(
      [{ failure: { code: 'steps-changed' } }, [1000]],
    );
  });
});

describe('a corrected input after an approval', () => {
  const takeAnyApproval: Edit = [/answer\.[\w.]+ !== [\w.]+/g, 'false'];

  it.each([
    ['pays the corrected amount only after a new approval, if the code checks', [], []],
    ['against the advice: pays it on the old approval', [takeAnyApproval], [10_000]],
  ])('%s', async (_, edits, paidOnOldApproval) => {
    const { refund } = loadExample<{ refund: Job }>('refund-request.ts', { edits });
    const { local } = startShop([refund]);
    const partner = startPartner();
    const listPaid = () => partner.list('refunds').map(({ cents }) => cents);
    async function approveLastReview(): Promise<void> {
      const { id, cents } = partner.list('reviews').at(-1) ?? {};
      const data = { reviewId: id, cents, approved: true };
      await local.jobs.notify(refund, 'order-1', { name: 'approval', id, data } as never);
      await local.clock.advance(hours(1));
    }
    partner.refusals.set('refunds', 500);
    await local.jobs.submit(refund, { key: 'order-1', input: { ...order, cents: 1000 } });
    await local.clock.advance(hours(1));
    await approveLastReview();
    partner.refusals.clear();

    const correction = { from: 'ask', input: { ...order, cents: 10_000 } };
    await expect(local.jobs.retry(refund, 'order-1', correction)).rejects.toThrow('notifications');
    await local.jobs.retry(refund, 'order-1', { ...correction, reuseNotifications: true });
    await local.clock.advance(hours(1));
    expect(listPaid()).toEqual(paidOnOldApproval);

    if (paidOnOldApproval.length === 0) await approveLastReview();
    expect(listPaid()).toEqual([10_000]);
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
