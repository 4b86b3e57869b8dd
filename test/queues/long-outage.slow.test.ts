import { describe, expect, it } from 'vitest';
import { defineQueue, hours, minutes, unavailable } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const parse = (text: string) => String(JSON.parse(text));
const partnerDown = unavailable('partner-down', 'the partner is down');

const createBodies = (count: number) => Array.from({ length: count }, (_, index) => `A${index}`);

describe('a partner that is down for two hours', () => {
  it('gets a long group in order, and soon although it limits the rate afterwards', async () => {
    const received: string[] = [];
    let isDown = true;
    let calls = 0;
    async function handle({ body }: { body: string }) {
      if (isDown || ++calls % 10 === 0) throw partnerDown;
      received.push(body);
    }
    const orders = defineQueue({ name: 'orders', parse, handle });
    await using local = await startLocal({ queues: [orders] });
    for (const body of createBodies(500)) await local.queue(orders).send(body, { group: 'A' });
    await local.clock.advance(hours(2));

    isDown = false;

    // The 55 refusals take 30 seconds each on average.
    await local.clock.advance(minutes(45));
    expect(received).toEqual(createBodies(500));
  });
});
