import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, hours, type Job, permanent, seconds } from '../../../lib/index.ts';
import { type Edit, fakeServer, loadExample, repeat } from './examples.ts';
import { order, type Shop, startPartner, startShop } from './repairs.ts';

const answer = (id: string) => Response.json({ id });

const customer = { customerId: order.customerId };

async function run({ local }: Shop, job: Job, input: unknown = order, key = 'order-1') {
  await local.jobs.submit(job, { key, input });
  await local.clock.advance(hours(1));
  return local.jobs.get(job, key);
}

describe('"Steps"', () => {
  it.each([
    ['skips the saved charge in the second attempt', [], [503], 2],
    ['tries each step six times', repeat(500, 5), repeat(500, 5), 11],
  ])('%s', async (_, chargeErrors, shipErrors, generation) => {
    const { purchase } = loadExample<{ purchase: Job }>('purchase.ts');
    fakeServer(...chargeErrors, answer('pay-1'), ...shipErrors, answer('parcel-1'));

    const job = await run(startShop([purchase]), purchase);

    expect(job).toMatchObject({ generation, output: { paymentId: 'pay-1' } });
  });

  it.each<[string, Edit[], string]>([
    ['mails the registered voucher after a retry', [], '3f2a'],
    [
      'against the advice: mails another code if that is chosen outside a step',
      [[/await job.step\('choose-code'.*/, 'randomUUID();']],
      '9c41',
    ],
  ])('%s', async (_, edits, mailed) => {
    const randomUUID = vi.fn().mockReturnValueOnce('3f2a').mockReturnValue('9c41');
    const packages = { 'node:crypto': { randomUUID } };
    const { voucher } = loadExample<{ voucher: Job }>('voucher.ts', { edits, packages });
    const requests = fakeServer(answer('voucher'), 503, answer('mail'));

    expect(await run(startShop([voucher]), voucher, customer)).toMatchObject({
      status: 'succeeded',
    });
    const codes = requests.map(({ body }) => JSON.parse(String(body)).code);
    expect(codes).toEqual(['3f2a', '3f2a', mailed]);
  });

  it.each<[string, Edit[], string[]]>([
    ['collects the ids of all transfers after a retry', [], ['ada', 'bob', 'cy']],
    [
      'against the advice: loses the ids that saved steps have pushed',
      [
        ['transferIds.push(id);', ''],
        ['due, step)', '$&.then(({ id }) => transferIds.push(id))'],
      ],
      ['cy'],
    ],
  ])('%s', async (_, edits, transferIds) => {
    const { paySellers } = loadExample<{ paySellers: Job }>('pay-sellers.ts', { edits });
    fakeServer(answer('ada'), answer('bob'), 503, answer('cy'));
    const input = ['ada', 'bob', 'cy'].map((sellerId) => ({ sellerId, cents: 100 }));

    const job = await run(startShop([paySellers]), paySellers, input);

    expect(job).toMatchObject({ output: { transferIds } });
  });

  it('repeats only the parallel step that has failed', async () => {
    const { trip } = loadExample<{ trip: Job }>('trip.ts');
    const requests = fakeServer(503, answer('hotel-1'), answer('flight-1'));

    const job = await run(startShop([trip]), trip, customer);

    expect(job).toMatchObject({ output: { flightId: 'flight-1', hotelId: 'hotel-1' } });
    expect(requests.map(({ id }) => id)).toEqual(['flights', 'hotels', 'flights']);
  });

  it.each<[string, (steps: Promise<unknown>[]) => Promise<unknown>, string[]]>([
    ['cancels a hotel after its booking', (steps) => Promise.allSettled(steps), ['book', 'cancel']],
    [
      'against the advice: cancels a hotel before its booking with Promise.all',
      (steps) => Promise.all(steps).catch(() => {}),
      ['cancel', 'book'],
    ],
  ])('%s', async (_, awaitSteps, expected) => {
    const calls: string[] = [];
    const trip = defineJob({
      name: 'trip',
      input: z.object({}),
      async run(job) {
        await awaitSteps([
          job.step('flight', () => Promise.reject(permanent('sold-out', 'no seat is left'))),
          job.step('hotel', async () => {
            await shop.local.clock.sleep(seconds(5));
            calls.push('book');
          }),
        ]);
        await job.step('cancel-hotel', () => void calls.push('cancel'));
      },
    });
    const shop: Shop = startShop([trip]);

    await run(shop, trip, {});

    expect(calls).toEqual(expected);
  });
});

describe('"Send the idempotency key", after a crash before the save', () => {
  it.each<[string, Edit[], number[]]>([
    ['charges 1,200 cents', [], [1200]],
    [
      'against the advice: charges 2,400 cents without the key',
      [[", 'idempotency-key': idempotencyKey", '']],
      [1200, 1200],
    ],
  ])('%s', async (_, edits, charges) => {
    const { chargeCard } = loadExample<{ chargeCard: Job }>('charge-card.ts', { edits });
    const partner = startPartner();
    const shop = startShop([chargeCard]);
    shop.local.faults.crash({ at: 'save', when: 'before' });

    await run(shop, chargeCard, { ...order, cents: 1200 });

    expect(partner.list('charges').map(({ cents }) => cents)).toEqual(charges);
  });
});

describe('"Add, rename or remove a step"', () => {
  const load = (name: string, ...edits: Edit[]) =>
    loadExample<{ purchase: Job }>(name, { edits }).purchase;
  const version1 = load('purchase.ts');
  const version2 = load('purchase-2.ts');
  const version3 = load('purchase-3.ts');
  const unversioned = load('purchase-2.ts', ['codeVersion: 2,', ''], ['>= 2', '>= 1']);
  const succeeded = { status: 'succeeded' };

  it.each([
    ['checks only the new order under version 2', version1, version2, succeeded],
    ['checks no further order under version 3', version2, version3, succeeded],
    [
      'against the advice: fails the old order without a new version',
      version1,
      unversioned,
      { failure: { code: 'steps-changed' } },
    ],
    [
      'against the advice: postpones the old order under a lower version',
      version2,
      version1,
      { ended: false },
    ],
  ])('%s', async (_, before, after, outcome) => {
    const partner = startPartner();
    const shop = startShop([before]);
    partner.refusals.set('shipments', 503);
    await run(shop, before, order, 'old');

    shop.deploy(after);
    partner.refusals.clear();

    expect(await run(shop, before, order, 'new')).toMatchObject(succeeded);
    expect(await shop.local.jobs.get(before, 'old')).toMatchObject(outcome);
    expect(partner.list('checks')).toHaveLength(1);
    expect(partner.list('charges')).toHaveLength(2);
  });
});
