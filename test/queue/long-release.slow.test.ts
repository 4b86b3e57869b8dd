import { describe, expect, it } from 'vitest';
import { type Backend, type Duration, fifoHandler, permanent, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createBodies, readGroupRow, sendAll } from './parking-queue.ts';

/** Parks the messages in a function with a timeout of one minute. Afterwards, each of them takes `duration`. */
async function startParked(bodies: readonly string[], duration: Duration) {
  let isBroken = true;
  const processed: string[] = [];
  const createHandler = (backend: Backend) =>
    fifoHandler(
      {
        parse: (text) => String(JSON.parse(text)),
        poison: 'park',
        concurrency: 1,
        async handle({ body }, { signal }) {
          if (isBroken) throw permanent('bank-closed', 'the bank is closed');
          await backend.clock.sleep(duration, signal);
          signal.throwIfAborted();
          processed.push(body);
        },
      },
      backend,
    );
  const local = await startLocal({ handlers: { 'orders.fifo': createHandler } });
  await sendAll(local, ...bodies);
  await local.runUntilIdle();
  isBroken = false;
  return { ...local, processed, orders: local.queue('orders.fifo') };
}

describe('a release that needs many invocations', () => {
  it.each([
    [3_000, 1],
    // One message fits into an invocation, so these need more receives than SQS allows for one message.
    [1_100, 40],
  ])(
    'processes %i messages of %i s each within the limits of Lambda and SQS',
    async (count, duration) => {
      await using local = await startParked(createBodies(0, count), seconds(duration));

      await local.orders.release('A');
      await sendAll(local, ...createBodies(count, 3));
      expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

      expect(local.processed).toEqual(createBodies(0, count + 3));
      expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
      expect(local.orders.deadLetters()).toEqual([]);
    },
  );

  it('counts no failure for a first message whose time another group has used up', async () => {
    await using local = await startParked(['A1', 'B1'], seconds(40));

    await local.orders.release('A');
    await local.orders.release('B');
    await local.runUntilIdle();

    expect(local.processed.toSorted()).toEqual(['A1', 'B1']);
    expect(local.telemetry('message-failed')).toEqual([]);
  });

  it('ends at a message for which a whole invocation is not enough', async () => {
    await using local = await startParked(['A1'], seconds(90));

    await local.orders.release('A');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(readGroupRow(local)).toMatchObject({ state: 'parked', code: 'deadline' });
  });
});
