import { days, hours, minutes, seconds } from 'lanekeeper';
import { describe, expect, it } from 'vitest';
import { createApi } from '../src/api.ts';
import { payout } from '../src/payout.ts';
import { statement } from '../src/statement.ts';
import { webhooks } from '../src/webhooks.ts';
import { type Shop, startShop } from './shop.ts';

const createIds = (count: number) => Array.from({ length: count }, (_, index) => `acct_${index}`);

describe('payouts', () => {
  it('keep their order while one waits, and give the money back once after two days of silence', async () => {
    await using shop = await startShop(['ann']);
    await shop.requestPayout('p1', 'ann');
    await shop.requestPayout('p2', 'ann');
    await shop.clock.advance(days(1));
    expect(shop.bank.transfers).toEqual(['p1']);

    await shop.confirm('p1', 'ann');
    await shop.runUntilIdle();
    expect(shop.bank.transfers).toEqual(['p1', 'p2']);

    await shop.clock.advance(days(3));
    expect(shop.bank.recalls).toHaveLength(1);
    expect(await shop.jobs.get(payout, 'p2')).toMatchObject({ failure: { code: 'not-settled' } });
    expect(await shop.getSeller('ann')).toMatchObject({ balance: 400, paid: 100 });
  });

  it('reach the bank 3 at a time, and hold no slot while they wait', async () => {
    await using shop = await startShop(createIds(10));
    for (const id of createIds(10)) await shop.requestPayout(id, id);

    await shop.clock.advance(minutes(1));

    expect(shop.bank.transfers).toHaveLength(10);
    expect(shop.bank.mostCallsAtOnce).toBe(3);
  });

  it('go on for a healthy seller while the bank fails for three others', async () => {
    await using shop = await startShop([...createIds(3), 'ann'], createIds(3));
    for (const id of [...createIds(3), 'ann']) await shop.requestPayout(id, id);

    await shop.clock.advance(minutes(1));

    expect(shop.bank.transfers).toEqual(['ann']);
  });
});

describe('the end of the month', () => {
  it('gives 1,000 statements, and then one summary', async () => {
    await using shop = await startShop(createIds(1_000));

    await shop.clock.advance(hours(24));

    expect(shop.events(statement)).toHaveLength(1_000);
    expect(shop.bank.mails).toEqual([{ month: '2026-01', succeeded: 1_000, failed: 0 }]);
  });
});

describe('the endpoint for a statement', () => {
  const request = { body: '{"month":"2026-01","sellerId":"ann"}' };

  it('redirects to the file, although the test never advances the clock', async () => {
    await using shop = await startShop(['ann']);

    expect(await createApi(shop.jobs)(request)).toEqual({
      statusCode: 303,
      headers: { location: expect.stringContaining('statement.csv') },
    });
  });

  it('answers 202 after 10 seconds if the statement is slow', async () => {
    await using shop = await startShop(['ann']);
    shop.faults.slow('handle', seconds(30));
    const start = shop.clock.now();

    expect(await createApi(shop.jobs)(request)).toEqual({ statusCode: 202 });
    expect(shop.clock.now() - start).toBe(seconds(10));
  });
});

describe('a webhook', () => {
  it('counts once if it is repeated', async () => {
    await using shop = await startShop(['ann']);

    for (const _ of ['first', 'again']) {
      await shop.sell('s1', 'ann');
      await shop.requestPayout('p1', 'ann');
      await shop.confirm('p1', 'ann');
      await shop.runUntilIdle();
    }

    expect(await shop.getSeller('ann')).toMatchObject({ balance: 430, paid: 100 });
    expect(shop.bank.transfers).toEqual(['p1']);
    expect(shop.queue(webhooks).deadLetters()).toEqual([]);
  });

  it('of a sale for an unknown seller is retried, and creates no row', async () => {
    await using shop = await startShop([]);

    await shop.sell('s1', 'bob');
    await shop.runUntilIdle();

    expect(shop.telemetry('message-failed').length).toBeGreaterThan(1);
    expect(await shop.getSeller('bob')).toBeUndefined();
  });
});

describe('a crash', () => {
  /** A sale, a payout that settles, one that is recalled, and the end of the month. */
  async function runMonth(shop: Shop) {
    await shop.sell('s1', 'ann');
    await shop.requestPayout('p1', 'ann');
    await shop.requestPayout('p2', 'ann');
    await shop.clock.advance(hours(1));
    await shop.confirm('p1', 'ann');
    await shop.clock.advance(hours(52));
  }

  it.each(['before', 'after'] as const)(
    '%s any commit changes no balance or count',
    async (when) => {
      let nth = 1;
      for (; ; nth++) {
        await using shop = await startShop(['ann']);
        shop.faults.crash({ at: 'commit', when, nth });

        await runMonth(shop);

        expect({ nth, seller: await shop.getSeller('ann'), bank: shop.bank }).toMatchObject({
          nth,
          seller: { balance: 430, paid: 100 },
          bank: {
            transfers: ['p1', 'p2'],
            recalls: [expect.any(String)],
            mails: [{ month: '2026-01', succeeded: 1, failed: 0 }],
          },
        });
        if (shop.triggeredFaults().length === 0) break;
      }

      expect(nth).toBeGreaterThan(20);
    },
  );
});

describe('a seller', () => {
  it('starts with nothing, and keeps the balance if announced again', async () => {
    await using shop = await startShop([]);
    await shop.addSeller('w1', 'ann');
    await shop.sell('w2', 'ann');
    await shop.addSeller('w3', 'ann');

    await shop.runUntilIdle();

    expect(await shop.getSeller('ann')).toMatchObject({ balance: 30, paid: 0 });
  });
});
