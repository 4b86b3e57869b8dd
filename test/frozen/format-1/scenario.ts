/*
 * Puts the shop into the middle of its work. The dump of format 1 is what this scenario left behind on commit 39ca0583.
 * rollback.test.ts runs it with today's code too, so adapt it when the tools for tests change.
 */

import type { PGlite } from '@electric-sql/pglite';
import { declareJob, hours, minutes, type Observer, seconds } from 'lanekeeper';
import { postgresSchema } from 'lanekeeper/postgres';
import * as z from 'zod';
import type { Dump } from '../support/dump.ts';
import { type Stack, startStack } from '../support/stack.ts';
import { takeDump } from '../support/take-dump.ts';
import { ledgerSchema } from './app/ledger.ts';
import { Outside } from './app/outside.ts';
import { defineShop, type Shop } from './app/shop.ts';
import { ratedAccounts } from './app/tables.ts';
import * as requests from './requests.ts';

interface Scene extends Stack {
  readonly shop: Shop;
  readonly outside: Outside;
  /** Lets the work that was just started run as far as it can. */
  settle(): Promise<void>;
}

const tracer: Observer = Object.assign(() => {}, {
  instrument: ((_work, run) => run(requests.trace)) satisfies Observer['instrument'],
});

/** @param database - an empty database */
export async function runScenario(database: PGlite): Promise<Dump> {
  const schema = `${postgresSchema}\n${ledgerSchema}\n`;
  await database.exec(schema);
  const outside = new Outside();
  const shop = defineShop(outside, database);
  await using stack = startStack({
    ...shop.config,
    observe: tracer,
    now: new Date('2026-03-01T00:00Z'),
  });
  const { clock, faults } = stack.local;
  outside.hang = () => clock.sleep(hours(1));
  const scene = { ...stack, shop, outside, settle: () => clock.advance(seconds(1)) };

  for (const act of [
    failPayouts,
    finishInvoices,
    startWaits,
    finishReceipts,
    finishPacedJobs,
    processMessages,
  ])
    await act(scene);

  // The timer stops a day later, just before the schedules are due for the second time.
  await clock.advance(hours(24));
  await blockDeposits(scene);
  await refuseLateWorker(scene);
  await clock.advance(minutes(45));
  faults.outage('timer', hours(1));
  await clock.advance(minutes(10));

  // The rest takes less than a minute, so no frozen worker has timed out when the dump is taken.
  for (const act of [
    interruptInvoices,
    interruptLoans,
    interruptPurchases,
    interruptOtherJobs,
    interruptMessages,
    interruptLedger,
    interruptEvents,
  ])
    await act(scene);
  return takeDump(stack, { database, schema, outside: outside.state });
}

async function failPayouts({
  shop: { payout },
  local: { jobs },
  outside,
  settle,
}: Scene): Promise<void> {
  outside.state.broken.push('pay blocker', 'pay corrected');
  const input = { seller: 'البائع ٧', cents: 100 };
  await jobs.submitMany(
    payout,
    ['blocker', 'second', 'third'].map((key) => ({ key, input })),
  );
  await jobs.submit(payout, requests.payoutBeforeCorrection);
  await settle();
  outside.repair('pay corrected');
  await jobs.retry(payout, 'corrected', {
    input: { seller: 'bob', cents: 5 },
    reason: 'a typing error',
  });
  await settle();
}

async function finishInvoices({
  shop: { invoice },
  local: { jobs },
  outside,
  settle,
  run,
}: Scene): Promise<void> {
  outside.state.broken.push('bill retried', 'bill cancelled', 'bill failed');
  const amounts = { paid: 1, retried: 20, cancelled: 300, failed: 4_000, erased: 50_000 };
  for (const [key, cents] of Object.entries(amounts))
    await jobs.submit(invoice, { key, input: { customer: 'ada', cents } });
  // Today, only a sender whose schema allows these fields can store them.
  await jobs.submit(
    declareJob({ name: 'invoice', input: z.any(), group: (input) => input.customer }),
    {
      ...requests.invoiceWithUnlistedFields,
      startAt: new Date('2026-03-02T03:00Z'),
    },
  );
  await jobs.submit(invoice, {
    key: 'withdrawn',
    input: { customer: 'eve', cents: 9 },
    startAt: new Date('2026-04-01'),
  });
  await settle();
  await settle();
  outside.repair('bill retried');
  await jobs.retry(invoice, 'retried');
  await jobs.cancel(invoice, 'cancelled', { reason: 'sent by mistake' });
  await run('jobs erase invoice erased --reason requested --yes');
  await settle();
  await run('outbox replay invoice paid --for mailer --as new-template --yes');
  await settle();
}

async function startWaits({
  shop,
  local: { jobs, tables },
  outside,
  settle,
}: Scene): Promise<void> {
  const { contract, reset, campaign } = shop;
  for (const key of ['unanswered', 'awaited', 'answered-by-sql'])
    await jobs.submit(contract, { key, input: { terms: 'short' } });
  await jobs.submit(contract, requests.largeContract);
  await tables.commit([{ put: ratedAccounts, item: { id: 'rated', cents: 7, rating: 'AAA' } }]);
  await jobs.submit(reset, { key: 'rated', input: {} });
  outside.state.broken.push('write spring/1');
  await jobs.submit(campaign, { key: 'spring', input: { delays: [0, 0, 26], hasProof: true } });
  await settle();
  for (const approval of requests.approvals) await jobs.notify(contract, 'kept', approval);
  await settle();
}

async function finishReceipts({
  shop: { receipt },
  local: { jobs, faults },
  settle,
}: Scene): Promise<void> {
  await jobs.submit(receipt, { key: 'with-ttl', input: { hasFile: false } });
  await settle();
  faults.crash({ at: 'complete', when: 'before', functionName: 'job-receipt' });
  await jobs.submit(receipt, { key: 'with-file', input: { hasFile: true } });
  await settle();
}

async function finishPacedJobs({
  shop: { render, crawl },
  local: { jobs },
  settle,
}: Scene): Promise<void> {
  const keys = ['early-1', 'early-2'];
  await jobs.submitMany(
    render,
    keys.map((key) => ({ key, input: { tenant: 'early' } })),
  );
  await jobs.submitMany(
    crawl,
    keys.map((key) => ({ key, input: {} })),
  );
  await settle();
}

async function processMessages({ shop, local, outside, settle }: Scene): Promise<void> {
  outside.state.broken.push('handle dead');
  for (const eventId of ['seen', 'événement #二', 'dead'])
    await local
      .queue(shop.webhooks)
      .send({ eventId }, { group: 'shop', attributes: { tenant: 'acme' } });
  await local.queue(shop.prices).send(requests.price, { group: 'prices' });
  await settle();
}

async function blockDeposits({ shop, local, outside }: Scene): Promise<void> {
  outside.state.broken.push('deposit 1 for bob');
  for (const cents of [1, 20])
    await local.queue(shop.deposits).send({ account: 'bob', cents }, { group: 'bob' });
}

/** Takes ten minutes, in which a second worker finishes the job of a frozen worker. */
async function refuseLateWorker({
  shop: { receipt },
  local: { jobs, faults, clock },
}: Scene): Promise<void> {
  const worker = faults.freeze({ at: 'complete', when: 'before', functionName: 'job-receipt' });
  await jobs.submit(receipt, { key: 'taken-over', input: { hasFile: true } });
  await clock.advance(minutes(10));
  worker.thaw();
}

async function interruptInvoices({
  shop: { invoice, contract },
  local: { jobs, faults, clock },
  outside,
  settle,
}: Scene): Promise<void> {
  outside.state.broken.push('mail invoice.succeeded unmailed');
  await jobs.submit(invoice, { key: 'unmailed', input: { customer: 'fay', cents: 800 } });
  await settle();

  faults.outage('events', seconds(5));
  await jobs.submit(invoice, { key: 'refused-by-sns', input: { customer: 'gil', cents: 900 } });
  await clock.advance(seconds(5));

  // Both inputs are uploaded, but the first upload is unused, because its job exists.
  await jobs.submit(contract, requests.largeContract);
  await jobs.submit(contract, { ...requests.largeContract, key: 'fresh' });
  await settle();
}

async function interruptLoans({
  shop: { loan },
  local: { jobs, faults, clock },
  outside,
  settle,
}: Scene): Promise<void> {
  outside.state.broken.push('refuse rejected', 'be down outage', 'hang hanging');
  for (const key of ['rejected', 'outage', 'hanging']) await jobs.submit(loan, { key, input: {} });
  await settle();
  faults.outage('job-loan', hours(1));
  await clock.advance(seconds(8));
}

/** Freezes two workers after the provider has charged, and before the step is saved. */
async function interruptPurchases({
  shop: { purchase },
  local: { jobs, faults },
  outside,
  settle,
}: Scene): Promise<void> {
  const save = { at: 'save', when: 'before', functionName: 'job-purchase' } as const;
  faults.freeze({ ...save, nth: 2 });
  for (const key of ['注文-1', '注文-2'])
    await jobs.submit(purchase, { key, input: { customer: 'Zoë Müller' } });
  await settle();

  outside.state.broken.push('ship refunded');
  await jobs.submit(purchase, { key: 'refunded', input: { customer: 'bob' } });
  await settle();
  outside.repair('ship refunded');
  faults.freeze(save);
  await jobs.retry(purchase, 'refunded', { from: 'charge', reason: 'refunded by hand' });
  await settle();
}

async function interruptOtherJobs({
  shop,
  local: { jobs, faults },
  outside,
  settle,
}: Scene): Promise<void> {
  const { render, crawl, campaign, receipt, transcode } = shop;
  faults.freeze({ at: 'complete', when: 'before', functionName: 'job-render' });
  for (const key of ['holder', 'waiter-1', 'waiter-2']) {
    await jobs.submit(render, { key, input: { tenant: 'ร้านค้า' } });
    await settle();
  }
  for (const key of ['first', 'second']) {
    await jobs.submit(crawl, { key, input: {} });
    await settle();
  }

  // The parent's first write claims it, and its second write starts 20 of the 22 children.
  faults.freeze({ at: 'commit', when: 'after', functionName: 'job-campaign', nth: 2 });
  await jobs.submit(campaign, {
    key: 'half',
    input: { delays: Array(22).fill(0), hasProof: false },
  });

  outside.state.broken.push('print retrying');
  await jobs.submit(receipt, { key: 'retrying', input: { hasFile: false } });

  faults.freeze({ at: 'complete', when: 'before', functionName: 'job-transcode' });
  await jobs.submit(transcode, { key: 'unwanted', input: {} });
  await settle();
  await settle();
  await jobs.cancel(transcode, 'unwanted', { reason: 'the wrong video' });
}

async function interruptMessages({ shop, local, outside, settle }: Scene): Promise<void> {
  // Three messages fail, because a single failure row could keep its shard by chance when the formula changes.
  for (const eventId of ['failing-1', 'failing-2', 'failing-3']) {
    outside.state.broken.push(`handle ${eventId}`);
    await local.queue(shop.webhooks).send({ eventId }, { group: eventId });
  }
  await local.queue(shop.webhooks).send({ eventId: 'behind-failing-1' }, { group: 'failing-1' });

  local.faults.freeze({ at: 'commit', when: 'after', functionName: 'deposits' });
  await local.queue(shop.deposits).send({ account: 'ada', cents: 500 }, { group: 'ada' });
  await settle();
}

async function interruptLedger({ shop, local: { jobs, faults }, settle }: Scene): Promise<void> {
  const { postgres, booking, purchase, contract, invoice } = shop;
  faults.freeze({ at: 'save', when: 'before', functionName: 'job-booking', nth: 2 });
  await jobs.submit(booking, { key: 'b-1', input: {} });
  await settle();

  // The relay sends this row, but doesn't delete it, and never sees the later rows.
  faults.freeze({ at: 'publish', when: 'after', functionName: 'postgres' });
  const send = (entry: string) => ({ group: 'книга', body: { entry } });
  await postgres.transaction((tx) => postgres.send(tx, 'entries', send('sent entry')));
  await settle();
  await postgres.transaction(async (tx) => {
    await postgres.send(tx, 'entries', send('pending entry'));
    await postgres.submit(tx, purchase, { key: 'from-sql', input: { customer: 'Åsa' } });
    await postgres.notify(tx, contract, 'answered-by-sql', {
      name: 'approval',
      id: 'sql',
      data: { by: 'SQL' },
    });
    await postgres.cancel(tx, invoice, 'withdrawn', { reason: 'withdrawn in SQL' });
  });
  await settle();
}

async function interruptEvents({
  shop: { invoice, receipt },
  local: { jobs, faults },
  settle,
}: Scene): Promise<void> {
  // The consumers process this event, but the job's row doesn't record that it was published.
  faults.freeze({ at: 'mark-reconciled', when: 'before', times: 3 });
  await jobs.submit(invoice, { key: 'published', input: { customer: 'dan', cents: 600 } });
  await settle();

  faults.outage('events', hours(1));
  await jobs.submit(invoice, { key: 'unpublished', input: { customer: 'Σοφία Π.', cents: 700 } });
  await settle();

  faults.outage('sqs', hours(1));
  await jobs.submit(receipt, { key: 'queued', input: { hasFile: false } });
}
