import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { days, defineQueue, hours, minutes, permanent } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

describe.each(['lambda', 'container'] as const)('a maxDelay of 12 hours, on %s,', (runOn) => {
  it.each([
    ['dead-letter', 6],
    ['dead-letter', 999],
    ['block', 6],
    ['block', 999],
  ] as const)(
    'lets no message expire, with poison %s and %i attempts',
    async (poison, maxAttempts) => {
      const handled: number[] = [];
      const orders = defineQueue({
        name: 'orders',
        schema: z.number(),
        runOn,
        poison,
        retry: { baseDelay: hours(1), maxDelay: hours(12), maxAttempts },
        async handle({ body }) {
          if (body === 0) throw new Error('always fails');
          handled.push(body);
        },
      });
      await using local = await startLocal({ queues: [orders], workers: 1 });
      const bodies = Array.from({ length: 25 }, (_, index) => index);
      for (const body of bodies) await local.queue(orders).send(body, { group: 'ada' });

      expect(await local.runUntilIdle({ timeout: days(15) })).toEqual({ kind: 'idle' });

      const deadLetters = local.queue(orders).deadLetters();
      expect(deadLetters.map(({ body }) => Number(body))).toEqual([0]);
      expect(handled).toEqual(bodies.slice(1));
    },
  );

  it('lets a blocked group go on within 15 minutes of the repair', async () => {
    let isRepaired = false;
    const orders = defineQueue({
      name: 'orders',
      parse: String,
      runOn,
      poison: 'block',
      retry: { maxDelay: hours(12) },
      async handle() {
        if (!isRepaired) throw permanent('broken', 'needs a repair');
      },
    });
    await using local = await startLocal({ queues: [orders] });
    await local.queue(orders).send('a', { group: 'ada' });
    await local.clock.advance(minutes(1));

    isRepaired = true;

    expect(await local.runUntilIdle({ timeout: minutes(15) })).toEqual({ kind: 'idle' });
  });
});
