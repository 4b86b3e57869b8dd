// Follows "Repair failed jobs" for parents and children. Each `describe` is named after a heading of that page, and each
// child is the purchase of "Undo failed work", beside its consumer.

import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { days, defineJob, hours, minutes } from '../../../lib/index.ts';
import { faults, loadCleanUpThatSkips, loadPurchase, order, startPurchases } from './repairs.ts';

interface Story {
  readonly fault?: keyof typeof faults;
  /** The price that the faulty release saves. The right one is 100. */
  readonly cents?: number;
  readonly parentRefunds?: boolean;
  /** Whether the parent throws the child's error again after its refund. */
  readonly parentRethrows?: boolean;
  readonly parentIgnores?: boolean;
  /** Whether a child's key is the same under every parent. Otherwise it begins with the parent's key. */
  readonly hasFixedKeys?: boolean;
  /** Whether the parent sleeps for a day before it succeeds. */
  readonly parentSleeps?: boolean;
}

/** The basket `a` buys for Ada, which succeeds, and then for Bob, which fails. Afterwards the fix is deployed. */
async function failBasket({
  fault = 'a bug after the charge',
  cents = 100,
  parentRefunds,
  parentRethrows,
  parentIgnores,
  hasFixedKeys,
  parentSleeps,
}: Story = {}) {
  const purchase = loadPurchase();
  const basket = defineJob({
    name: 'basket',
    input: z.array(z.string()),
    uses: [purchase],
    async run(job) {
      async function handleFailedChild(error: unknown): Promise<void> {
        if (parentIgnores) return;
        if (!parentRefunds) throw error;
        await job.step('refund', refund);
        if (parentRethrows) throw error;
      }
      const price = await job.step('price', () => currentPrice);
      for (const customerId of job.input) {
        await job.sleep(`pick-${customerId}`, minutes(15));
        const key = `${hasFixedKeys ? 'a' : job.key}-${customerId}`;
        const request = { key, input: { customerId, cents: price } };
        await job.call(customerId, purchase, request).catch(handleFailedChild);
      }
      if (parentSleeps) await job.sleep('follow-up', days(1));
    },
  });
  let currentPrice = cents;
  const refund = (): void => shop.partner.refundByHand();
  const shop = startPurchases(purchase, [basket]);
  const { jobs, clock } = shop.local;
  await jobs.submit(basket, { key: 'a', input: ['ada', 'bob'] });
  await clock.advance(minutes(20));
  shop.deploy(loadPurchase(faults[fault]));
  await clock.advance(hours(1));
  expect(await jobs.get(purchase, 'a-bob')).toMatchObject({ status: 'failed' });
  shop.deploy(purchase);
  currentPrice = 100;

  /** Submits the basket under a new key. Somebody then retries whatever is still listed as failed. */
  async function submitAgain(customers: string[]): Promise<void> {
    await jobs.submit(basket, { key: 'a-again', input: customers });
    await clock.advance(hours(1));
    await shop.operate(retryChildren, retryParents);
  }
  const listCharges = () => shop.partner.list('charges').map((charge) => charge.cents);
  return { ...shop, submitAgain, listCharges, getBasket: (key = 'a') => jobs.get(basket, key) };
}

const retryChildren = 'jobs retry purchase --status failed --yes';
const retryParents = 'jobs retry basket --status failed --yes';
const cancelChild = 'jobs cancel purchase a-bob';
const cancelParent = 'jobs cancel basket a';
const both = { paid: 2, shipped: 2 };

describe('"Repair a parent and its children"', () => {
  it('needs only plain retries, of the child and then the parent, if nothing was undone', async () => {
    const { operate, partner, getBasket } = await failBasket();

    await operate(retryChildren, retryParents);

    expect(await getBasket()).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual(both);
  });

  it('repairs each job as if it stood alone, if no other row applies', async () => {
    const { operate, partner, getBasket } = await failBasket({
      parentRefunds: true,
      parentRethrows: true,
    });

    await operate('jobs retry purchase a-bob --from charge');
    await expect(operate('jobs retry basket a')).rejects.toThrow(/retry-needs-step.*"bob"/);
    await operate('jobs retry basket a --from bob');

    expect(await getBasket()).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual(both);
  });

  it('against the advice: fails the parent again if only its child is replaced', async () => {
    const { local, operate, purchase, getBasket } = await failBasket();

    await operate(cancelChild);
    await local.jobs.submit(purchase, {
      key: 'a-bob-again',
      input: { ...order, customerId: 'bob' },
    });
    await operate('jobs retry basket a');

    expect(await getBasket()).toMatchObject({ failure: { code: 'child-failed' } });
  });
});

describe('"Replace a parent"', () => {
  it.each([
    ['serves each customer once if the new parent has only the missing work', ['bob'], both],
    [
      'against the advice: serves Ada twice with the old input',
      ['ada', 'bob'],
      { paid: 3, shipped: 3 },
    ],
  ])('%s', async (_, customers, expected) => {
    const { operate, partner, submitAgain } = await failBasket();

    await operate(cancelParent);
    await submitAgain(customers);

    expect(partner.count()).toEqual(expected);
  });

  it.each([
    ['refunds a refunded child only once if the consumer skips it', true, 2],
    ['against the advice: refunds that child twice', false, 1],
  ])('%s', async (_, skips, paid) => {
    const { deploy, operate, partner, submitAgain } = await failBasket();
    partner.refundByHand();

    if (skips) deploy(loadCleanUpThatSkips('a-bob'));
    await operate(cancelParent);
    await submitAgain(['bob']);

    expect(partner.count()).toEqual({ paid, shipped: 2 });
  });

  it('against the advice: fails the new parent if its children keep their keys', async () => {
    const { operate, partner, submitAgain, getBasket } = await failBasket({ hasFixedKeys: true });

    await operate(cancelParent);
    await submitAgain(['bob']);

    expect(await getBasket('a-again')).toMatchObject({ failure: { code: 'job-key-conflict' } });
    expect(partner.count()).toEqual({ paid: 1, shipped: 1 });
  });
});

describe.each([
  ['has succeeded', false],
  ['is still in progress', true],
])('"The parent has compensated for a failed child", and %s', (_, parentSleeps) => {
  it('leaves Bob refunded once after a cancel of the child, whose key the consumer skips', async () => {
    const { local, deploy, operate, partner, getBasket } = await failBasket({
      parentRefunds: true,
      parentSleeps,
    });

    deploy(loadCleanUpThatSkips('a-bob'));
    await operate(cancelChild, retryChildren);
    await local.clock.advance(days(1));

    expect(await getBasket()).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual({ paid: 1, shipped: 1 });
  });

  it.each([
    [
      'against the advice: refunds Bob twice if nothing stops the consumer',
      cancelChild,
      { paid: 0, shipped: 1 },
    ],
    [
      'against the advice: ships to Bob unpaid after a retry with --include-handled',
      `${retryChildren} --include-handled`,
      { paid: 1, shipped: 2 },
    ],
  ])('%s', async (_, command, expected) => {
    const { operate, partner } = await failBasket({ parentRefunds: true, parentSleeps });

    await operate(command);

    expect(partner.count()).toEqual(expected);
  });
});

describe('"A step of the parent or a child failed after doing its work"', () => {
  it('serves each customer once if only the child of a succeeded parent is replaced', async () => {
    const { local, operate, partner, purchase, getBasket } = await failBasket({
      fault: 'a bug in the charge',
      parentIgnores: true,
    });
    expect(await getBasket()).toMatchObject({ status: 'succeeded' });
    partner.refundByHand();

    await operate(cancelChild);
    await local.jobs.submit(purchase, {
      key: 'a-bob-again',
      input: { ...order, customerId: 'bob' },
    });
    await operate(retryChildren);

    expect(partner.count()).toEqual(both);
  });

  it('serves each customer once if a failed parent is replaced', async () => {
    const { operate, partner, submitAgain } = await failBasket({ fault: 'a bug in the charge' });
    partner.refundByHand();

    await operate(cancelParent);
    await submitAgain(['bob']);

    expect(partner.count()).toEqual(both);
  });

  it('against the advice: ships to Bob unpaid after retries', async () => {
    const { operate, partner } = await failBasket({ fault: 'a bug in the charge' });
    partner.refundByHand();

    await operate(retryChildren, retryParents);

    expect(partner.count()).toEqual({ paid: 1, shipped: 2 });
  });
});

describe('"A failed parent gave its children a wrong value"', () => {
  it('refunds the failed child by its cancel, and charges the right price under a new key', async () => {
    const { operate, partner, submitAgain, listCharges } = await failBasket({ cents: 1000 });

    await operate(cancelParent);
    await submitAgain(['bob']);

    // Ada's purchase has succeeded, so her wrong price is left to a person.
    expect(listCharges()).toEqual([1000, 1000, 100]);
    expect(partner.list('refunds')).toMatchObject([{ paymentId: partner.list('charges')[1]?.id }]);
    expect(partner.count()).toEqual(both);
  });

  it('against the advice: leaves the child its wrong price after a retry with --from', async () => {
    const { operate, partner, listCharges } = await failBasket({ cents: 1000 });

    await operate(retryChildren, 'jobs retry basket a --from price --force --yes');

    expect([listCharges(), partner.count()]).toEqual([[1000, 1000], both]);
  });
});

describe('"A failed parent has a successful child whose work was undone"', () => {
  it.each([
    ["serves each customer once if Ada's shipment is stopped too", true, 2],
    ['against the advice: ships to Ada twice if her order has already left', false, 3],
  ])('%s', async (_, stopsShipment, shipped) => {
    const { operate, partner, submitAgain } = await failBasket();
    partner.refundByHand();

    await operate(cancelParent);
    if (stopsShipment) partner.holdShipments();
    await submitAgain(['ada', 'bob']);

    expect(partner.count()).toEqual({ paid: 2, shipped });
  });

  it('serves each customer once if Ada is charged by hand and left out', async () => {
    const { operate, partner, submitAgain } = await failBasket();
    partner.refundByHand();

    await operate(cancelParent);
    partner.chargeByHand();
    await submitAgain(['bob']);

    expect(partner.count()).toEqual(both);
  });

  it('against the advice: never charges that customer again after retries', async () => {
    const { operate, partner } = await failBasket();
    partner.refundByHand();

    await operate(retryChildren, retryParents);

    expect(partner.count().paid).toBe(1);
  });
});

describe('"Retry a cancelled child"', () => {
  const force = 'jobs retry purchase a-bob --force --yes';

  it.each([
    ['is charged again with --force and --from', `${force} --from charge`, both],
    ['against the advice: ships unpaid with only --force', force, { paid: 1, shipped: 2 }],
  ])('%s', async (_, command, expected) => {
    const { operate, partner, getBasket } = await failBasket();

    await operate(cancelChild, command, retryParents);

    expect(await getBasket()).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual(expected);
  });

  it('is not refunded by a late event of its cancel, once it was retried', async () => {
    const { operate, partner } = await failBasket();

    await operate('queues pause clean-up', 'queues pause purchase', cancelChild, force);
    await operate('queues resume clean-up', 'queues resume purchase');

    expect(partner.count()).toEqual(both);
  });

  it('gets its second charge refunded too, if it fails and is cancelled again', async () => {
    const { deploy, operate, partner } = await failBasket();
    deploy(loadPurchase(faults['a bug after the charge']));

    await operate(cancelChild, `${force} --from charge`, cancelChild);

    const [, ...chargesOfBob] = partner.list('charges').map(({ id }) => id);
    expect(chargesOfBob).toHaveLength(2);
    expect(partner.list('refunds').map(({ paymentId }) => paymentId)).toEqual(chargesOfBob);
  });
});
