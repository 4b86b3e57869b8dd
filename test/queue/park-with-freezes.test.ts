import { describe, expect, it } from 'vitest';
import { type Backend, fifoHandler, minutes, permanent } from '../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';
import { own } from '../support/tables.ts';

/**
 * Creates a handler with the policy `park` that fails on `A0` a number of times, and appends each message to a
 * list.
 */
const createParkingHandler = (fails: { left: number }) => (backend: Backend) =>
  fifoHandler(
    {
      parse: (text) => String(JSON.parse(text)),
      poison: 'park',
      uses: [own],
      async handle({ body, groupId: group }, { done }) {
        await backend.clock.sleep(1 as never);
        if (body === 'A0' && fails.left-- > 0) throw permanent('bad', 'bad');
        const key = { pk: group, sk: 'list' };
        return done({
          writes: [{ update: own, key, append: { all: [body] } }],
        });
      },
    },
    backend,
  );

type Orders = LocalEnvironment<'orders.fifo'>;

const state = (local: Orders) =>
  local.row('messages', { pk: 'group#orders.fifo#A', sk: 'state' })?.['state'];

/** Releases the group until it is open, because a resumed worker may have parked it again. */
async function releaseUntilOpen(local: Orders): Promise<void> {
  for (let times = 0; times < 4 && state(local) === 'parked'; times++) {
    await local.queue('orders.fifo').release('A');
    await local.runUntilIdle();
  }
}

async function countParkedRows(local: Orders): Promise<number> {
  let count = 0;
  const pk = 'group#orders.fifo#A';
  for await (const row of local.backend.store.query('messages', { pk, startAt: 'parked#' }))
    if (row['messageId'] !== undefined) count += 1;
  return count;
}

const all = ['A0', 'A1', 'A2', 'A3', 'A4', 'A5'];

/** Freezes the workers at one step while others go on, and resumes them `thawAfter` minutes after the release. */
async function runScenario(
  step: number,
  options: { readonly fails: number; readonly thawAfter: number },
) {
  const fails = { left: options.fails };
  await using local = await startLocal({
    handlers: { 'orders.fifo': createParkingHandler(fails) },
    tables: ['own'],
    batchSize: 3,
  });
  const queue = local.queue('orders.fifo');
  const frozen = [1, 2].map((worker) =>
    local.faults.freeze({ step, functionName: 'orders', worker }),
  );
  for (const body of all.slice(0, 3)) await queue.send(body, { group: 'A' });
  await local.clock.advance(minutes(7));
  await queue.release('A');
  await queue.send('A3', { group: 'A' });
  await local.clock.advance(minutes(options.thawAfter));
  for (const { thaw } of frozen) thaw();
  await queue.send('A4', { group: 'A' });
  await local.clock.advance(minutes(14));
  await releaseUntilOpen(local);
  await queue.send('A5', { group: 'A' });
  const idleResult = await local.runUntilIdle();
  await releaseUntilOpen(local);
  return {
    idleResult,
    wasFrozen: local.triggeredFaults().some(({ kind }) => kind === 'freeze'),
    effects: local.row('own', { pk: 'A', sk: 'list' })?.['all'],
    isParked: state(local) === 'parked',
    rows: await countParkedRows(local),
  };
}

describe('a worker that freezes at any step while its group is parked and released', () => {
  it.each([
    { fails: 1, thawAfter: 1 },
    { fails: 1, thawAfter: 8 },
    { fails: 2, thawAfter: 1 },
    { fails: 2, thawAfter: 8 },
    { fails: 3, thawAfter: 8 },
  ])(
    'leaves no parked message in an open group, and each message takes effect once, in order ($fails failures, resumed after $thawAfter min)',
    async (options) => {
      let steps = 0;
      for (let step = 1; step < 80; step++) {
        const end = await runScenario(step, options);
        if (!end.wasFrozen) break;
        steps = step;
        expect({ step, ...end }).toMatchObject({
          idleResult: { kind: 'idle' },
          effects: all,
          isParked: false,
          rows: 0,
        });
      }
      expect(steps).toBeGreaterThan(20);
    },
    60_000,
  );
});
