// "Update a row and submit a job together" in use-a-table.md, with the page's own code.

import { describe, expect, it } from 'vitest';
import { type Job, minutes, type Queue } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';

const sale = { eventId: 'e-1', customerId: 'ada', cents: 500 };
const withoutInboxId: Edit = [/ {2}inbox: .*\n/, ''];

async function startShop(...edits: readonly Edit[]) {
  const { creditSales, invoice } = loadExample<{ creditSales: Queue; invoice: Job }>(
    'credit-sales.ts',
    { edits: [['export const creditSales', 'export { invoice };\n$&'], ...edits] },
  );
  const local = await startLocal({ queues: [creditSales], jobs: [invoice] });
  const queue = local.queue(creditSales);
  return {
    local,
    queue,
    invoice,
    async sell(body = sale) {
      await queue.send(body, { group: body.customerId });
      await local.runUntilIdle();
    },
    readState: () => ({
      cents: local.row('wallets', { ownerId: 'ada' })?.['cents'],
      events: local.events(invoice).map(({ type }) => type),
      deadLetters: queue.deadLetters().length,
    }),
    [Symbol.asyncDispose]: () => local[Symbol.asyncDispose](),
  };
}

describe('a handler that updates a wallet and submits an invoice', () => {
  const oneSale = { cents: 500, events: ['invoice.succeeded'], deadLetters: 0 };

  it.each<[string, (faults: LocalEnvironment['faults']) => void]>([
    ['a crash before the transaction', (faults) => faults.crash({ at: 'submit', when: 'before' })],
    ['a crash after the transaction', (faults) => faults.crash({ at: 'submit', when: 'after' })],
    ['a lost response from DynamoDB', (faults) => faults.loseResponse('submit')],
    ['a second delivery', (faults) => faults.deliverTwice('credit-sales.fifo')],
  ])('does both once, despite %s', async (_, injectFault) => {
    fakeServer();
    await using shop = await startShop();
    injectFault(shop.local.faults);

    await shop.sell();

    expect(shop.local.triggeredFaults()).toHaveLength(1);
    expect(shop.readState()).toEqual(oneSale);
  });

  it.each([
    ['neither before', 'before', undefined, undefined],
    ['both after', 'after', 500, sale.eventId],
  ] as const)('has saved %s the write that creates the job', async (_, when, cents, key) => {
    fakeServer();
    await using shop = await startShop();
    shop.local.faults.crash({ at: 'submit', when });

    await shop.queue.send(sale, { group: 'ada' });
    // SQS delivers the message again only after six minutes.
    await shop.local.clock.advance(minutes(1));

    expect(shop.local.triggeredFaults()).toHaveLength(1);
    expect(shop.readState().cents).toBe(cents);
    expect((await shop.local.jobs.get(shop.invoice, sale.eventId))?.key).toBe(key);
  });

  it.each<[string, Edit[], number]>([
    ['skips an event that is sent twice', [], 500],
    ['against the advice: adds the credit twice without inbox.id', [withoutInboxId], 1000],
  ])('%s', async (_, edits, cents) => {
    fakeServer();
    await using shop = await startShop(...edits);

    await shop.sell();
    // SQS itself drops a duplicate only within five minutes.
    await shop.local.clock.advance(minutes(10));
    await shop.sell();

    expect(shop.readState()).toEqual({ ...oneSale, cents });
  });

  it('bills a second sale of the same amount', async () => {
    fakeServer();
    await using shop = await startShop();

    await shop.sell();
    await shop.sell({ ...sale, eventId: 'e-2' });

    const events = ['invoice.succeeded', 'invoice.succeeded'];
    expect(shop.readState()).toEqual({ ...oneSale, cents: 1000, events });
  });

  it('saves nothing if the job exists with a different input', async () => {
    fakeServer();
    await using shop = await startShop();
    const input = { customerId: 'ada', cents: 1 };
    await shop.local.jobs.submit(shop.invoice, { key: sale.eventId, input });

    await shop.sell();

    expect(shop.readState()).toEqual({ ...oneSale, cents: undefined, deadLetters: 1 });
    expect(JSON.stringify(shop.queue.deadLetters())).toContain('job-key-conflict');
  });

  it('keeps the credit if the invoice fails', async () => {
    fakeServer(400);
    await using shop = await startShop();

    await shop.sell();

    expect(shop.readState()).toEqual({ ...oneSale, events: ['invoice.failed'] });
  });
});
