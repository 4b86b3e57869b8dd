import { describe, expect, it } from 'vitest';
import {
  type Backend,
  days,
  fifoHandler,
  hours,
  minutes,
  seconds,
  unavailable,
} from '../../lib/index.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';

const parse = (text: string) => String(JSON.parse(text));
const partnerDown = unavailable('partner-down', 'the partner is down');

const createBodies = (count: number) => Array.from({ length: count }, (_, index) => `A${index}`);

async function sendAll(local: LocalEnvironment<'orders.fifo'>, bodies: readonly string[]) {
  for (const body of bodies) await local.queue('orders.fifo').send(body, { group: 'A' });
}

describe('a partner that is down for two hours', () => {
  it('gets a long group in order, and soon although it limits the rate afterwards', async () => {
    const received: string[] = [];
    let isDown = true;
    let calls = 0;
    async function handle({ body }: { body: string }) {
      if (isDown || ++calls % 10 === 0) throw partnerDown;
      received.push(body);
    }
    await using local = await startLocal({
      handlers: { 'orders.fifo': (backend) => fifoHandler({ parse, handle }, backend) },
    });
    await sendAll(local, createBodies(500));
    await local.clock.advance(hours(2));

    isDown = false;

    // The 55 refusals take 30 seconds each on average.
    await local.clock.advance(minutes(45));
    expect(received).toEqual(createBodies(500));
  });

  it('leaves receives to spare on the default queue of a QueueFunction', async () => {
    const functionLimits = {
      timeout: minutes(1),
      visibility: minutes(6),
      batchSize: 10,
      maxReceiveCount: 10,
      retention: days(14),
      margin: seconds(2),
    };
    const received: string[] = [];
    let isDown = true;
    async function handle({ body }: { body: string }) {
      if (isDown) throw partnerDown;
      received.push(body);
    }
    const createHandler = (backend: Backend) =>
      fifoHandler({ parse, handle }, { ...backend, functionLimits, store: new MemoryStore({}) });
    await using local = await startLocal({ handlers: { 'orders.fifo': createHandler } });
    await sendAll(local, createBodies(30));

    await local.clock.advance(hours(2));
    const waiting = local.queue('orders.fifo').waiting();
    expect(Math.max(...waiting.map(({ receiveCount }) => receiveCount))).toBe(6);

    isDown = false;
    await local.clock.advance(hours(1));
    expect(received).toEqual(createBodies(30));
  });
});
