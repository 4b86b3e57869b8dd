import { describe, expect, it } from 'vitest';
import type { SqsHandler } from '../../../lib/index.ts';
import { type Json, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import type { Queue } from '../../../lib/queues/definition.ts';
import { contextWithoutDeadline } from '../../support/sqs-events.ts';
import {
  connectionRefused,
  type Edit,
  fakeServer,
  hang,
  loadExample,
  type Reply,
  repeat,
} from './examples.ts';

const orders = [
  { id: 'first', cents: 1200 },
  { id: 'second', cents: 800 },
];
const payment = { eventId: 'event-1', paymentId: 'payment-1', accountId: 'account-7', cents: 500 };

/** Starts the one export of an example, a queue or a handler. Its messages are all in the group `customer-7`. */
async function startQueue(name: string, bodies: readonly Json[], ...edits: readonly Edit[]) {
  const [exported] = Object.values(
    loadExample<Record<string, Queue | SqsHandler>>(name, { edits }),
  );
  if (exported === undefined) throw new Error(`src/${name} exports nothing`);
  const isHandler = typeof exported === 'function';
  const local = await startLocal(
    isHandler ? { handlers: { 'shop.fifo': exported } } : { queues: [exported] },
  );
  const queue = local.queue(isHandler ? 'shop.fifo' : exported);
  for (const body of bodies) await queue.send(body, { group: 'customer-7' });
  return { ...local, queue };
}

/** Keeps a `fifoHandler` from logging its failures. */
const silence: Edit = ['schema:', 'observe() {}, schema:'];

describe.each(['shipments.ts', 'orders.ts', 'from-loop.ts'])('the handler in %s', (name) => {
  it.each([503, 500, connectionRefused])(
    'loses no message and keeps the order after %s',
    async (reply) => {
      const requests = fakeServer(reply);
      await using local = await startQueue(name, orders, silence);

      expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

      expect(requests.map(({ id }) => id)).toEqual(['first', 'first', 'second']);
      expect(local.queue.deadLetters()).toEqual([]);
    },
  );
});

describe('"Retries and dead letters"', () => {
  const timeout = new DOMException('no answer in time', 'TimeoutError');

  it.each([429, 502, 503, 504, connectionRefused, timeout])(
    'uses up no attempts for %s',
    async (reply) => {
      const requests = fakeServer(...repeat(reply, 20));
      await using local = await startQueue('orders.ts', orders);

      await local.runUntilIdle();

      expect(requests.map(({ id }) => id)).toEqual([...repeat('first', 21), 'second']);
    },
  );

  it.each<[Reply, number, string]>([
    [500, 6, 'http-500'],
    [400, 1, 'http-400'],
  ])('gives up on %s at attempt %i, and goes on', async (reply, attempts, code) => {
    const requests = fakeServer(...repeat(reply, attempts));
    await using local = await startQueue('orders.ts', orders);

    await local.runUntilIdle();

    expect(requests.map(({ id }) => id)).toEqual([...repeat('first', attempts), 'second']);
    expect(local.queue.deadLetters()).toMatchObject([{ code }]);
  });

  it('gives up within an hour on a server that hangs, if the request has no timeout of its own', async () => {
    const requests = fakeServer(
      ...repeat(
        hang(() => local),
        100,
      ),
    );
    const edit: Edit = [', AbortSignal.timeout(10_000)', ''];
    await using local = await startQueue('orders.ts', orders, edit);

    await local.clock.advance(minutes(25));
    expect(local.queue.deadLetters()).toEqual([]);
    await local.clock.advance(minutes(35));

    expect(requests.map(({ id }) => id).join(' ')).toMatch(/^(first )+second( second)*$/);
    expect(local.queue.deadLetters()).toMatchObject([{ code: 'timed-out' }]);
  });

  it('blocks a group, and sends it in order once the server accepts it', async () => {
    const requests = fakeServer(422);
    const edit: Edit = ['schema:', "poison: 'block', schema:"];
    await using local = await startQueue('orders.ts', orders, edit);
    await local.clock.advance(minutes(10));
    expect(requests).toHaveLength(1);

    await local.runUntilIdle();

    expect(requests.map(({ id }) => id)).toEqual(['first', 'first', 'second']);
  });
});

describe('a payment', () => {
  it.each(['payments.ts', 'from-idempotency-table.ts'])(
    'counts once in %s after two sends and a second delivery',
    async (name) => {
      await using local = await startQueue(name, [payment, payment]);
      local.faults.deliverTwice('payments.fifo');

      await local.runUntilIdle();

      expect(local.triggeredFaults()).toHaveLength(1);
      expect(local.row('wallets', { ownerId: 'account-7' })).toMatchObject({ cents: 500 });
    },
  );

  it.each(['payments.ts', 'from-idempotency-table.ts'])(
    'is not taken for a duplicate of its refund in %s',
    async (name) => {
      await using local = await startQueue(name, [
        payment,
        { ...payment, eventId: 'event-2', cents: -200 },
      ]);

      await local.runUntilIdle();

      expect(local.row('wallets', { ownerId: 'account-7' })).toMatchObject({ cents: 300 });
    },
  );

  it('is retried with the same key in from-idempotency-api.ts, and its duplicate is skipped', async () => {
    const requests = fakeServer(503);
    await using local = await startQueue('from-idempotency-api.ts', [payment, payment]);

    await local.runUntilIdle();

    expect(requests.map(({ key }) => key)).toEqual(['payment-1', 'payment-1']);
  });
});

describe('"Process a stream"', () => {
  it('resumes at the record that the server refused, and starts no later one of its key', async () => {
    const requests = fakeServer(200, 503);
    type Clicks = { handler(event: object, context: object): Promise<unknown> };
    const { handler } = loadExample<Clicks>('clicks.ts', { edits: [silence] });
    const Records = ['1', '2', '3'].map((sequenceNumber) => ({
      eventSource: 'aws:kinesis',
      eventID: `shardId-0:${sequenceNumber}`,
      kinesis: { sequenceNumber, partitionKey: 'visitor-1', data: btoa('{"page":"/"}') },
    }));

    const response = await handler({ Records }, contextWithoutDeadline);

    expect(response).toEqual({
      batchItemFailures: [{ itemIdentifier: '2' }, { itemIdentifier: '3' }],
    });
    expect(requests.map(({ key }) => key)).toEqual(['shardId-0:1', 'shardId-0:2']);
  });
});
