import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineQueue, minutes, permanent, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { createTestBackend } from '../support/backend.ts';

const basics = { name: 'orders', schema: z.string(), async handle() {} };

describe('a defined queue', () => {
  it('runs from a config, and skips a message whose id its inbox has', async () => {
    const seen: string[] = [];
    const orders = defineQueue({
      ...basics,
      inbox: { id: ({ body }) => body },
      handle: async ({ body }) => void seen.push(body),
    });
    await using local = await startLocal({ queues: [orders], wrap: 'unused.ts', entries: {} });

    for (const body of ['a', 'b', 'a']) await local.queue(orders).send(body, { group: 'A' });
    await local.runUntilIdle();

    expect(seen).toEqual(['a', 'b']);
  });

  it('is a standard queue with fifo: false, whose messages need no group', async () => {
    const handle = () => Promise.reject(permanent('no', 'no'));
    const orders = defineQueue({ ...basics, fifo: false, handle });
    await using local = await startLocal({ queues: [orders] });

    await local.queue(orders).send('a');
    await local.runUntilIdle();

    expect(local.queue(orders).deadLetters()).toMatchObject([{ code: 'no' }]);
  });

  it.each(['lambda', 'container'] as const)('has its own timeout on %s', async (runOn) => {
    const timesLeft: number[] = [];
    const orders = defineQueue({
      ...basics,
      runOn,
      timeout: minutes(5),
      handle: async (_, { remaining }) => void timesLeft.push(remaining()),
    });
    await using local = await startLocal({ queues: [orders] });

    await local.queue(orders).send('a', { group: 'A' });
    await local.runUntilIdle();

    expect(timesLeft).toEqual([minutes(5) - seconds(5)]);
  });

  it.each([
    [{ name: 'orders.fifo' }, '1 to 64 letters, digits and dashes, got "orders.fifo"'],
    [{ fifo: 'no' }, '"fifo" of queue "orders" must be true or false, got "no"'],
    [{ poison: 'drop' }, `"poison" must be 'dead-letter' or 'block'`],
    [{ retry: { maxAttempts: 0 } }, 'retry.maxAttempts must be an integer of at least 1'],
    [{ inbox: { consumer: 'orders' } }, 'unknown setting "inbox.consumer"'],
    [{ timeout: minutes(31) }, "Shorten it, or set runOn: 'container'"],
    [{ uses: [undefined] }, /^uses\[0\] of queue "orders" is undefined, .* declareJob/],
    [{ schema: undefined }, 'exactly one of the settings "schema" and "parse"'],
    [{ schema: { id: z.string() } }, '"schema" must be a Standard Schema'],
    [{ inbox: { id: 'id' } }, /inbox\.id must be a function, .* got "id"/],
    [{ inbox: { retention: '30d' } }, 'inbox.retention must be at least days(1), got "30d"'],
    [{ inbox: { retention: 604_800 } }, 'inbox.retention must be at least days(1), got 604800 ms'],
    [{ retry: { classify: 'outage' } }, 'retry.classify must be a function, got string'],
  ])('is refused at once with %o', (settings, message) => {
    expect(() => defineQueue({ ...basics, ...settings } as never)).toThrow(message);
  });

  it('may have an inbox that remembers its messages for only a day', () => {
    const inbox = { id: () => 'a', retention: minutes(24 * 60) };

    expect(() => defineQueue({ ...basics, inbox })).not.toThrow();
  });

  it('shares its handler with no other definition', () => {
    const both = [defineQueue(basics), defineQueue({ ...basics, name: 'other' })];

    expect(() => createHandlerOn(both as never, createTestBackend())).toThrow(
      'an item that is not a job, but only jobs can share a handler',
    );
  });
});
