import { describe, expect, it } from 'vitest';
import { days, seconds } from '../../../lib/index.ts';
import type { Edit } from './examples.ts';
import {
  failOrder,
  faults,
  loadEagerCleanUp,
  loadPurchase,
  order,
  startPurchases,
} from './repairs.ts';

const retry = 'jobs retry purchase order-1';
const cancel = 'jobs cancel purchase order-1';

describe('"Clean up after a failed job"', () => {
  it('leaves an unexpected failure to status, and refunds it when it is cancelled three days later', async () => {
    const { local, lanekeeper, operate, partner } = await failOrder('a bug after the charge');
    await local.clock.advance(days(3));
    await expect(lanekeeper('status')).rejects.toThrow('1 purchase job has failed unexpectedly');
    expect(partner.count()).toEqual({ paid: 1, shipped: 0 });

    await operate(cancel);

    expect(partner.count()).toEqual({ paid: 0, shipped: 0 });
    expect(partner.list('reviews')).toEqual([]);
  });

  it('against the advice: ships unpaid if the consumer refunds a job that has only failed', async () => {
    const { operate, partner } = await failOrder('a bug after the charge', (shop) =>
      shop.deploy(loadEagerCleanUp()),
    );

    await operate(retry);

    expect(partner.count()).toEqual({ paid: 0, shipped: 1 });
  });

  it('hands an expected failure to a person, and refunds when that person cancels it', async () => {
    const { operate, partner } = await failOrder('an expected failure');
    expect([partner.list('reviews').length, partner.count().paid]).toEqual([1, 1]);

    await operate(cancel);

    expect([partner.list('reviews').length, partner.count().paid]).toEqual([1, 0]);
  });

  it('asks nobody about a failure that was retried before its event arrived', async () => {
    const { operate, partner } = await failOrder('an expected failure', (shop) =>
      shop.operate('queues pause clean-up'),
    );

    await operate(retry, 'queues resume clean-up');

    expect(partner.list('reviews')).toEqual([]);
    expect(partner.count()).toEqual({ paid: 1, shipped: 1 });
  });

  it.each([
    ['has refunded itself', 'a bug in the shipment', { paid: 0, shipped: 0 }],
    ['has shipped', 'a bug after the shipment', { paid: 1, shipped: 1 }],
  ] as const)(
    'neither refunds nor asks after the cancel of a job that %s',
    async (_, fault, expected) => {
      const { operate, partner } = await failOrder(fault);

      await operate(cancel);

      expect([partner.count(), partner.list('reviews')]).toEqual([expected, []]);
    },
  );

  it('refunds a running job that is cancelled by force, although that raises its generation', async () => {
    const { local, operate, partner, purchase } = startPurchases();
    local.faults.freeze({ at: 'save', when: 'after' });
    await local.jobs.submit(purchase, { key: 'order-1', input: order });
    await local.clock.advance(seconds(5));

    await operate(`${cancel} --force`);

    expect(partner.list('refunds')).toHaveLength(1);
  });

  it("against the advice: can only ask a person if the charge has saved the provider's whole answer", async () => {
    const saveAll: Edit = ['.then(Payment.parse)', ''];
    const { operate, partner } = await failOrder('a bug after the charge', (shop) =>
      shop.deploy(loadPurchase(faults['a bug after the charge'], saveAll)),
    );

    await operate(cancel);

    expect([partner.list('reviews').length, partner.count().paid]).toEqual([1, 1]);
  });

  it.each([
    ['refunds a failed job that is cancelled before it is erased', [cancel], 0],
    ['against the advice: never refunds a failed job that is only erased', [], 1],
  ])('%s', async (_, commands, paid) => {
    const { operate, partner } = await failOrder('a bug after the charge');

    await operate(...commands, 'jobs erase purchase order-1 --reason request');

    expect(partner.count().paid).toBe(paid);
  });
});
