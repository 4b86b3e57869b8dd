// A 402 can mean a declined card, but also that the shop's own credit has run out. Only the first may be quiet.

import { describe, expect, it } from 'vitest';
import { days, hours, type Job } from '../../../lib/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';
import { order, type Shop, startPartner, startPurchases, startShop } from './repairs.ts';

const load = (file: string, name: string, ...edits: readonly Edit[]) =>
  loadExample<Record<string, Job>>(file, { edits })[name] as Job;

async function runOrder({ local }: Shop, job: Job) {
  await local.jobs.submit(job, { key: 'order-1', input: order });
  await local.clock.advance(hours(1));
  return local.jobs.get(job, 'order-1');
}

describe('a 402 for a charge', () => {
  it.each([
    ['Call an API that fails', 'charge.ts', 'charge'],
    ['Charge once, even after a crash', 'charge-card.ts', 'chargeCard'],
    ['Steps', 'top-up.ts', 'topUp'],
  ])('is an expected declined card in "%s"', async (_, file, name) => {
    const job = load(file, name);
    const requests = fakeServer(503, 402);
    const shop = startShop([job]);

    expect(await runOrder(shop, job)).toMatchObject({
      status: 'failed',
      failure: { code: 'card-declined', expected: true },
    });
    expect(requests).toHaveLength(2);
    expect(await shop.lanekeeper('status')).not.toContain('failed unexpectedly');
  });
});

describe('a 402 for a refund', () => {
  it('is an unexpected failure in "Refund if the shipment fails"', async () => {
    const shop = startPurchases();
    shop.partner.refusals.set('shipments', 422).set('refunds', 402);

    expect(await runOrder(shop, shop.purchase)).toMatchObject({ failure: { code: 'http-402' } });
    expect(shop.partner.count()).toEqual({ paid: 1, shipped: 0 });
    await expect(shop.lanekeeper('status')).rejects.toThrow('job has failed unexpectedly');
  });

  it('is an unexpected failure after a step that translates the 402 of its charge', async () => {
    const addRefund: Edit = [
      /^ {4}\);$/m,
      "$& await job.step('refund', (step) => post('refunds', job.input, step));",
    ];
    const topUp = load('top-up.ts', 'topUp', addRefund);
    startPartner().refusals.set('refunds', 402);
    const shop = startShop([topUp]);

    expect(await runOrder(shop, topUp)).toMatchObject({ failure: { code: 'http-402' } });
    await expect(shop.lanekeeper('status')).rejects.toThrow('job has failed unexpectedly');
  });
});

describe('a job that fails with a plain 402', () => {
  const renewal = load('renewal.ts', 'renewal');

  async function failRenewal() {
    fakeServer(402, Response.json({ id: 'pay-1' }));
    const shop = startShop([renewal]);
    expect(await runOrder(shop, renewal)).toMatchObject({ failure: { code: 'http-402' } });
    return shop;
  }

  it('is reported by status', async () => {
    const { lanekeeper } = await failRenewal();

    await expect(lanekeeper('status')).rejects.toThrow('1 renewal job has failed unexpectedly');
  });

  it('outlives its retention of 36 days', async () => {
    const { local } = await failRenewal();

    await local.clock.advance(days(45));

    expect(await local.jobs.get(renewal, 'order-1')).toMatchObject({ status: 'failed' });
  });

  it('is included in a bulk retry', async () => {
    const { local, operate } = await failRenewal();

    await operate('jobs retry renewal --status failed');

    expect(await local.jobs.get(renewal, 'order-1')).toMatchObject({ status: 'succeeded' });
  });
});
