import { describe, expect, it } from 'vitest';
import { retryLater } from '../../lib/batch/answers.ts';
import { type Backend, hours, minutes, seconds } from '../../lib/index.ts';
import { crashWorker, startLocal } from '../../lib/local/index.ts';
import type { DeliverySettings } from '../../lib/queues/options.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

/** Sends the bodies. Those that end in `!` kill their process until the bug is fixed. The first letter is the group. */
async function startOrders(
  bodies: readonly string[],
  settings: DeliverySettings<string> & { readonly concurrency?: number } = {},
  name = 'orders.fifo',
) {
  const bug = { isFixed: false, attempts: [] as number[] };
  const processed = new Set<string>();
  const createHandler = (backend: Backend) =>
    createQueueHandler(
      {
        ...settings,
        parse: (text) => String(JSON.parse(text)),
        async handle({ body, attempt }) {
          await backend.clock.sleep(seconds(1));
          if (body.endsWith('!') && !bug.isFixed) {
            bug.attempts.push(attempt);
            await crashWorker();
          }
          await backend.clock.sleep(seconds(1));
          processed.add(body);
        },
      },
      backend,
    );
  const local = await startLocal({ ...defineQueues({ [name]: createHandler }) });
  const orders = local.queue(name);
  for (const body of bodies) await orders.send(body, { group: body.charAt(0) });
  return { ...local, orders, bug, processed };
}

describe('a message that kills its process', () => {
  it('is counted from its third receive on, and becomes a dead letter', async () => {
    await using local = await startOrders(['A1!', 'A2']);

    expect(await local.runUntilIdle({ timeout: minutes(49) })).toEqual({ kind: 'idle' });

    expect(local.bug.attempts).toEqual([1, 1, 1, 2, 3, 4, 5, 6]);
    expect(local.orders.deadLetters()).toEqual([
      {
        group: 'A',
        body: '"A1!"',
        code: 'crashed',
        reason: expect.stringContaining('crashes in a row: 6'),
      },
    ]);
    expect(local.telemetry('message-failed')).toMatchObject(
      [1, 2, 3, 4, 5].map((attempt) => ({ attempt, failure: { code: 'crashed' } })),
    );
    expect(local.telemetry('message-dead-lettered')).toMatchObject([{ attempt: 6 }]);
    expect([...local.processed]).toEqual(['A2']);
  });

  it.each([
    ['orders.fifo', 10],
    ['orders.fifo', 1],
    ['orders', 10],
  ])(
    'takes no other message of %s with it at concurrency %i, even with one attempt',
    async (name, concurrency) => {
      const bodies = ['A1', 'A2!', 'A3', 'B1', 'B2', 'C1!', 'D1', 'E1'];
      await using local = await startOrders(
        bodies,
        { concurrency, retry: { maxAttempts: 1 } },
        name,
      );

      expect(await local.runUntilIdle({ timeout: hours(1) })).toEqual({ kind: 'idle' });

      expect(
        local.orders
          .deadLetters()
          .map(({ body }) => body)
          .sort(),
      ).toEqual(['"A2!"', '"C1!"']);
      expect([...local.processed].sort()).toEqual(['A1', 'A3', 'B1', 'B2', 'D1', 'E1']);
    },
  );

  it('delays other groups for only three visibility timeouts', async () => {
    await using local = await startOrders(['A1!', 'B1', 'C1', 'D1']);

    await local.clock.advance(minutes(19));

    expect(local.orders.waiting()).toMatchObject([{ body: '"A1!"' }]);
    expect([...local.processed].sort()).toEqual(['B1', 'C1', 'D1']);
  });

  it('blocks its group with the policy block, until a fix is deployed', async () => {
    await using local = await startOrders(['A1!', 'A2', 'B1'], { poison: 'block' });
    await local.clock.advance(hours(2));
    expect([...local.processed]).toEqual(['B1']);

    local.bug.isFixed = true;
    await local.runUntilIdle({ timeout: hours(1) });

    expect([...local.processed]).toEqual(['B1', 'A1!', 'A2']);
  });
});

it('does not take a message for poison if outages keep the end of some runs from being recorded', async () => {
  let runs = 0;
  async function handle() {
    runs += 1;
    if (runs % 2 === 1) local.faults.outage('dynamodb', seconds(10));
    return runs < 20 ? retryLater({ after: minutes(1) }) : undefined;
  }
  const createHandler = (backend: Backend) =>
    createQueueHandler({ parse: String, retry: { maxAttempts: 1 }, handle }, backend);
  await using local = await startLocal({ ...defineQueues({ 'orders.fifo': createHandler }) });
  await local.queue('orders.fifo').send(1, { group: 'A' });

  await local.runUntilIdle();

  expect(runs).toBe(20);
  expect(local.telemetry('message-done')).toHaveLength(1);
});

it('refuses to crash anything outside a job or a handler', async () => {
  await expect(crashWorker()).rejects.toMatchObject({ code: 'fault-invalid' });
});
