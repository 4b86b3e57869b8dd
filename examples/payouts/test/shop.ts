import { seconds } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { onTestFinished, vi } from 'vitest';
import config from '../lanekeeper.config.ts';
import { sellers } from '../src/sellers.ts';
import { webhooks } from '../src/webhooks.ts';

export type Shop = Awaited<ReturnType<typeof startShop>>;

/** Starts the service in memory, half a day before the end of a month. Each seller has a balance of 500 cents. */
export async function startShop(sellerIds: readonly string[], failsFor: readonly string[] = []) {
  const local = await startLocal({ ...config, workers: 10, now: new Date('2026-01-31T12:00Z') });
  for (const sellerId of sellerIds)
    await local.tables.commit([{ put: sellers, item: { sellerId, balance: 500, paid: 0 } }]);
  const queue = local.queue(webhooks);
  return {
    ...local,
    bank: fakeBank(local, failsFor),
    addSeller: (id: string, sellerId: string) =>
      queue.send({ type: 'seller', id, sellerId }, { group: sellerId }),
    sell: (id: string, sellerId: string) =>
      queue.send({ type: 'sale', id, sellerId, cents: 30 }, { group: sellerId }),
    requestPayout: (id: string, sellerId: string) =>
      queue.send({ type: 'payout', id, sellerId, cents: 100 }, { group: sellerId }),
    confirm: (ref: string, sellerId: string) =>
      queue.send({ type: 'transfer', id: `${ref}-done`, ref, settled: true }, { group: sellerId }),
    getSeller: (sellerId: string) => local.tables.get(sellers, { sellerId }),
  };
}

/** Replaces `fetch` by a bank that takes a second, executes each idempotency key once, and answers 503 for `failsFor`. */
function fakeBank({ clock }: LocalEnvironment, failsFor: readonly string[]) {
  const bank = {
    transfers: [] as string[],
    recalls: [] as string[],
    mails: [] as object[],
    mostCallsAtOnce: 0,
  };
  function execute(url: string, body: { readonly ref: string; readonly id: string }): void {
    if (url.endsWith('/transfers')) bank.transfers.push(body.ref);
    else if (url.endsWith('/recalls')) bank.recalls.push(body.id);
    else bank.mails.push(body);
  }
  const ids = new Map<string | null, string>();
  let calls = 0;
  const fetch = vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init) => {
    bank.mostCallsAtOnce = Math.max(bank.mostCallsAtOnce, ++calls);
    await clock.sleep(seconds(1));
    calls -= 1;

    const body = JSON.parse(String(init?.body));
    if (failsFor.includes(body.sellerId)) return new Response(null, { status: 503 });
    const key = new Headers(init?.headers).get('idempotency-key');
    if (!ids.has(key)) execute(String(url), body);
    ids.set(key, ids.get(key) ?? `bank-${ids.size + 1}`);
    return Response.json({ id: ids.get(key) });
  });
  onTestFinished(() => fetch.mockRestore());
  return bank;
}
