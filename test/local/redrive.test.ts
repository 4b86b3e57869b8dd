import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineQueue, fifoHandler } from '../../lib/index.ts';
import { startLocalSource } from '../support/local-source.ts';

describe.each([
  ['a FIFO queue', 'orders.fifo'],
  ['a standard queue', 'mails'],
  ['a fifoHandler', 'meters.fifo'],
])('a test that redrives %s', (_, name) => {
  /** Makes dead letters of `bodies`, which fail for as long as they are in `bad`. */
  async function startBroken(...bodies: readonly number[]) {
    const bad = new Set(bodies);
    const done: number[] = [];
    const settings = {
      schema: z.number(),
      async handle({ body }: { body: number }) {
        if (bad.has(body)) throw new TypeError('a bug');
        done.push(body);
      },
    };
    const { local, parts } = startLocalSource({
      queues: [
        defineQueue({ name: 'orders', ...settings }),
        defineQueue({ name: 'mails', fifo: false, ...settings }),
      ],
      handlers: { 'meters.fifo': fifoHandler({ ...settings, observe() {} }) },
    });
    for (const body of bodies) {
      await local.queue(name).send(body, { group: 'ada' });
      await local.runUntilIdle();
    }
    return { ...local, parts, bad, done };
  }

  it('gets all dead letters back in order, even more than ten of a group', async () => {
    const bodies = Array.from({ length: 14 }, (_, i) => i);
    await using local = await startBroken(...bodies);
    local.bad.clear();

    await local.queue(name).redrive();

    expect(local.queue(name).waiting()).toMatchObject(
      bodies.map((body) => ({ group: 'ada', body: `${body}` })),
    );
    await local.runUntilIdle();
    expect(local.done).toHaveLength(14);
    expect(local.queue(name).deadLetters()).toEqual([]);
  });

  it('can redrive a message that has failed again', async () => {
    await using local = await startBroken(1);
    await local.queue(name).redrive();
    await local.runUntilIdle();
    expect(local.queue(name).deadLetters()).toHaveLength(1);

    local.bad.clear();
    await local.queue(name).redrive();
    await local.runUntilIdle();

    expect(local.done).toEqual([1]);
  });

  it('gets one message for the copies that a crash has left', async () => {
    await using local = await startBroken();
    const { deadLetters } = local.parts.queueWorkers.get(name) ?? {};
    const attributes = { lanekeeper: JSON.stringify({ code: 'bad', messageId: 'm-1' }) };
    for (const dedupId of ['a', 'b'])
      deadLetters?.send({ body: '1', group: 'ada', dedupId, attributes });

    await local.queue(name).redrive();
    await local.runUntilIdle();

    expect([local.done, local.queue(name).deadLetters()]).toEqual([[1], []]);
  });
});
