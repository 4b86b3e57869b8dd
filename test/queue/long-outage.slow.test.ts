import { describe, expect, it } from 'vitest';
import { retryLater } from '../../lib/batch/answers.ts';
import {
  type Backend,
  days,
  fifoHandler,
  hours,
  minutes,
  permanent,
  seconds,
  unavailable,
} from '../../lib/index.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createBodies, readGroupRow, sendAll } from './parking-queue.ts';

const parse = (text: string) => String(JSON.parse(text));
const partnerDown = unavailable('partner-down', 'the partner is down');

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
    await sendAll(local, ...createBodies(0, 500));
    await local.clock.advance(hours(2));

    isDown = false;

    // The 55 refusals take 30 seconds each on average.
    await local.clock.advance(minutes(45));
    expect(received).toEqual(createBodies(0, 500));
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
    await sendAll(local, ...createBodies(0, 30));

    await local.clock.advance(hours(2));
    const waiting = local.queue('orders.fifo').waiting();
    expect(Math.max(...waiting.map(({ receiveCount }) => receiveCount))).toBe(6);

    isDown = false;
    await local.clock.advance(hours(1));
    expect(received).toEqual(createBodies(0, 30));
  });
});

it.each([
  ['retryLater', async () => retryLater({ after: seconds(5) })],
  ['a rate limit', () => Promise.reject(partnerDown)],
])('releases a group in which 1,100 messages wait once for %s', async (_, wait) => {
  const processed: string[] = [];
  let isBroken = true;
  let calls = 0;
  async function handle({ body }: { body: string }) {
    if (isBroken) throw permanent('bank-closed', 'the bank is closed');
    if (++calls % 2 === 1) return wait();
    processed.push(body);
    return undefined;
  }
  await using local = await startLocal({
    handlers: {
      'orders.fifo': (backend) => fifoHandler({ parse, poison: 'park', handle }, backend),
    },
  });
  await sendAll(local, ...createBodies(0, 1_100));
  await local.runUntilIdle();
  isBroken = false;

  await local.queue('orders.fifo').release('A');
  await local.runUntilIdle({ timeout: days(3) });

  expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
  expect(processed).toEqual(createBodies(0, 1_100));
  expect(local.queue('orders.fifo').deadLetters()).toEqual([]);
});
