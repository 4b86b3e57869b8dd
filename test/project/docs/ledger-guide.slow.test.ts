import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  days,
  defineQueue,
  defineTable,
  type Json,
  type Queue,
  type Table,
} from '../../../lib/index.ts';
import { type LocalEnvironment, simulate, startLocal } from '../../../lib/local/index.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { removeLetters } from '../../tools/operations/dead-letter-calls.ts';
import { type Edit, loadExample } from './examples.ts';

type Service = { webhooks: Queue; signUps: Queue; accounts: Table; ledger: Table };

const loadService = (...edits: readonly Edit[]) => loadExample<Service>('ledger.ts', { edits });

const ada = { customerId: 'c-1' };
const group = { group: 'c-1' };
const ids = { ...ada, paymentId: 'p-1' };
const created = { ...ids, eventId: 'e-1', type: 'created', product: 'book' };
const paid = { ...ids, eventId: 'e-2', type: 'paid', cents: 900 };
const refunded = { ...ids, eventId: 'e-3', type: 'refunded', refundId: 'r-1', cents: 200 };
const refundedAgain = { ...refunded, eventId: 'e-4', refundId: 'r-2' };
const otherPaid = { ...paid, eventId: 'e-5', paymentId: 'p-2', cents: 50 };

/** Starts the page's two queues. Each of its actions returns when no work is left. */
function startService({ webhooks, signUps, ...tables } = loadService()) {
  const { local, source } = startLocalSource({ queues: [webhooks, signUps] });
  async function sendTo(queue: Queue, bodies: readonly Json[]) {
    for (const body of bodies) await local.queue(queue).send(body, group);
    await local.runUntilIdle();
  }
  return {
    ...local,
    ...tables,
    signUp: () => sendTo(signUps, [{ ...ada, name: 'Ada' }]),
    send: (...events: readonly Json[]) => sendTo(webhooks, events),
    async redrive() {
      await removeLetters(source, { kind: 'redrive', queue: 'webhooks' });
      await local.runUntilIdle();
    },
    listDeadLetters: () => local.queue(webhooks).deadLetters(),
  };
}

const readBalance = (local: Pick<LocalEnvironment, 'row'>) => local.row('accounts', ada)?.['cents'];

describe('the test in "Messages that come twice, late or early"', () => {
  loadExample('ledger.test.ts');
});

describe('the ledger', () => {
  it('ends with the same rows under random faults, if events are shuffled and repeated', async () => {
    const { webhooks, signUps, ledger } = loadService();
    const events = [created, paid, refunded, refundedAgain, otherPaid];

    const result = await simulate({
      queues: [webhooks, signUps],
      seeds: 200,
      async scenario(local, random) {
        const shuffled = [...events, ...events]
          .map((event) => ({ event, place: random.fraction() }))
          .toSorted((a, b) => a.place - b.place);
        for (const { event } of shuffled) await local.queue(webhooks).send(event, group);
        await local.queue(signUps).send({ ...ada, name: 'Ada' }, group);
      },
      async check(local) {
        expect(readBalance(local)).toBe(550);
        expect(await local.tables.get(ledger, ids)).toMatchObject({ product: 'book', version: 4 });
        expect(local.queue(webhooks).deadLetters()).toEqual([]);
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it('stores an early refund without a retry, and counts it only with its payment', async () => {
    await using service = startService();
    await service.signUp();

    await service.send(refunded, otherPaid);
    expect(readBalance(service)).toBe(50);
    await service.send(paid);

    expect(readBalance(service)).toBe(750);
    expect(service.telemetry('message-failed')).toEqual([]);
  });

  it('counts nothing twice that comes under a new id, or after the inbox has forgotten it', async () => {
    await using service = startService();
    await service.signUp();
    await service.send(paid, refunded);

    await service.send({ ...paid, eventId: 'new-1' }, { ...refunded, eventId: 'new-2' });
    await service.clock.advance(days(45));
    await service.send(refunded, paid);

    expect(readBalance(service)).toBe(700);
    expect(service.row('ledger', ids)).toMatchObject({ version: 2 });
  });

  it('keeps the balance if the sign-up comes again', async () => {
    await using service = startService();
    await service.signUp();
    await service.send(paid);

    await service.signUp();

    expect(readBalance(service)).toBe(900);
  });

  it('makes up no account, and books a dead letter that is redriven after later events', async () => {
    await using service = startService();
    await service.send(paid);
    expect(service.listDeadLetters()).toMatchObject([{ code: 'row-missing' }]);
    expect([service.row('accounts', ada), service.row('ledger', ids)]).toEqual([
      undefined,
      undefined,
    ]);

    await service.signUp();
    await service.send(refunded);
    await service.redrive();

    expect(readBalance(service)).toBe(700);
    expect(service.listDeadLetters()).toEqual([]);
  });

  it('keeps an event of an unknown type as a dead letter', async () => {
    await using service = startService();
    await service.signUp();

    await service.send({ ...paid, type: 'disputed' }, paid);

    expect(service.listDeadLetters()).toHaveLength(1);
    expect(readBalance(service)).toBe(900);
  });

  it('continues with an imported row that has no version', async () => {
    await using service = startService();
    await service.signUp();
    await service.tables.commit([
      { update: service.ledger, key: ids, set: { status: 'paid', cents: 900 } },
      { update: service.accounts, key: ada, add: { cents: 900 } },
    ]);

    await service.send(paid, refunded);

    expect(readBalance(service)).toBe(700);
  });

  it('loses no write that comes between its read and its own write', async () => {
    const { webhooks, accounts } = loadService();
    await using local = await startLocal({ queues: [webhooks], workers: 2 });
    await local.tables.commit([{ put: accounts, item: { ...ada, name: 'Ada' } }]);

    await local.queue(webhooks).send(paid, { group: 'one' });
    await local.queue(webhooks).send(refunded, { group: 'another' });
    await local.runUntilIdle();

    expect(local.telemetry('message-failed')).toMatchObject([
      { failure: { code: 'condition-failed' } },
    ]);
    expect(readBalance(local)).toBe(700);
  });
});

describe('a welcome credit of 500', () => {
  const loadWithCredit = () => loadService(['default(0)', 'default(500)']);

  it('survives the first payment, and is not given again if the sign-up is repeated', async () => {
    await using service = startService(loadWithCredit());
    await service.signUp();
    await service.send(paid);

    await service.signUp();

    expect(readBalance(service)).toBe(1_400);
    expect(service.telemetry('message-failed')).toEqual([]);
  });

  it('is given once under random faults, if the payment comes first and two sign-ups race', async () => {
    const { webhooks, signUps } = loadWithCredit();

    const result = await simulate({
      queues: [webhooks, signUps],
      seeds: 50,
      async scenario(local) {
        await local.queue(webhooks).send(paid, group);
        for (const group of ['one', 'another'])
          await local.queue(signUps).send({ ...ada, name: 'Ada' }, { group });
      },
      async check(local) {
        expect(readBalance(local)).toBe(1_400);
        expect(local.queue(signUps).deadLetters()).toEqual([]);
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });
});

describe('"Messages that come twice, late or early"', () => {
  it("rightly warns that an inbox drops a refund with its payment's id", async () => {
    await using service = startService(loadService(['body.eventId', 'body.paymentId']));
    await service.signUp();

    await service.send(paid, refunded);

    expect(readBalance(service)).toBe(900);
    expect(service.listDeadLetters()).toEqual([]);
  });

  it('against the advice: a handler that adds each amount counts a repeated payment', async () => {
    await using service = startService(
      loadService(
        [/if \(isDeepStrictEqual.*/, ''],
        [
          'countCents(after) - countCents(before)',
          "event.type === 'paid' ? event.cents : -event.cents",
        ],
      ),
    );
    await service.signUp();

    await service.send(paid, refunded, { ...paid, eventId: 'new-1' });

    expect(readBalance(service)).toBe(1_600);
  });

  it.each([
    ['misses a refund', refunded, 900],
    ["doubles with its payment's event", paid, 1_800],
  ])('against the advice: an imported balance %s', async (_, event, balance) => {
    await using service = startService();
    await service.tables.commit([
      { put: service.accounts, item: { ...ada, name: 'Ada', cents: 900 } },
    ]);

    await service.send(event);

    expect(readBalance(service)).toBe(balance);
  });

  it('against the advice: a refund that other code writes into the row never counts', async () => {
    await using service = startService();
    await service.signUp();
    await service.send(paid);

    await service.tables.commit([
      { update: service.ledger, key: ids, set: { refunds: { 'r-1': 200 } } },
    ]);
    await service.send(refunded);

    expect(readBalance(service)).toBe(900);
  });

  it('applies an ignored event only once it has a new id', async () => {
    const deployed = { ignoresRefunds: true, hasNewId: false };
    const edits: Edit[] = [
      ['const Customer', "import { deployed } from 'deployed';\n$&"],
      ['const Customer', "import { getInboxId } from './inbox-id.ts'; $&"],
      ['=> body.eventId', '=> (deployed.hasNewId ? getInboxId({ body }) : body.eventId)'],
      ['const key', "if (deployed.ignoresRefunds && event.type === 'refunded') return;\n$&"],
    ];
    await using service = startService(
      loadExample<Service>('ledger.ts', { edits, packages: { deployed: { deployed } } }),
    );
    await service.signUp();
    await service.send(paid, refunded);

    deployed.ignoresRefunds = false;
    await service.send(paid, refunded);
    expect(readBalance(service)).toBe(900);
    deployed.hasNewId = true;
    await service.send(paid, refunded);

    expect(readBalance(service)).toBe(700);
  });

  // What "Skip a late message" describes for a handler without a job.
  const Scan = z.object({ id: z.string(), status: z.string(), at: z.number() });
  const parcels = defineTable({ name: 'parcels', item: Scan, partitionKey: 'id' });
  const scans = defineQueue({
    name: 'scans',
    schema: Scan.extend({ eventId: z.string() }),
    inbox: { id: ({ body }) => body.eventId },
    uses: [parcels],
    async handle({ body: { id, status, at } }, { tables, done }) {
      const parcel = await tables.get(parcels, { id });
      if (parcel && parcel.at > at) return;
      const when = [{ at: { lte: at } }, { at: { exists: false } }];
      return done({ writes: [{ update: parcels, key: { id }, set: { status, at }, when }] });
    },
  });
  const sorted = { eventId: '1', status: 'sorted', at: 99 };
  const loaded = { eventId: '2', status: 'loaded', at: 100 };
  const delivered = { eventId: '3', status: 'delivered', at: 100 };

  it.each([
    ['skips a late message', [delivered, sorted]],
    ['keeps the second of two scans with the same time', [sorted, loaded, delivered]],
    ['ignores a scan that is sent again', [loaded, delivered, loaded]],
  ])('%s, without a retry', async (_, sent) => {
    await using local = await startLocal({ queues: [scans] });

    for (const scan of sent) await local.queue(scans).send({ id: 'a', ...scan }, { group: 'a' });
    await local.runUntilIdle();

    expect(await local.tables.get(parcels, { id: 'a' })).toMatchObject({ status: 'delivered' });
    expect(local.telemetry('message-failed')).toEqual([]);
  });
});
