import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, defineQueue, seconds } from '../../lib/index.ts';
import { type Faults, startLocal } from '../../lib/local/index.ts';

const job = defineJob({ name: 'copy', input: v.string(), run: async () => {} });
const typo = 'comit' as never;

describe('a fault that could never trigger', () => {
  it.each<[string, (faults: Faults) => void]>([
    ['loseResponse', (faults) => faults.loseResponse(typo)],
    ['slow', (faults) => faults.slow(typo, seconds(1))],
    ['arriveLate', (faults) => faults.arriveLate(typo, seconds(1))],
    ['arriveTwice', (faults) => faults.arriveTwice(typo, seconds(1))],
    ['outage', (faults) => faults.outage(typo, seconds(1))],
    ['deliverTwice', (faults) => faults.deliverTwice(typo)],
    ['crash', (faults) => faults.crash({ functionName: typo, at: 'commit', when: 'after' })],
    ['freeze', (faults) => faults.freeze({ functionName: typo, worker: 1, step: 1 })],
  ])('is refused by %s', async (_, inject) => {
    await using local = await startLocal({});

    expect(() => inject(local.faults)).toThrow(`got "${typo}". Use one of: `);
  });

  it.each(['worker', 'nth', 'step'])('is refused if its %s is counted from 0', async (field) => {
    await using local = await startLocal({});
    const target = { functionName: 'relay', worker: 1, step: 1, [field]: 0 };

    expect(() => local.faults.crash(target)).toThrow(
      `"${field}" of an injected fault must be an integer of at least 1, got 0`,
    );
  });
});

describe('an entry of handlers', () => {
  it('is refused if it is a definition', async () => {
    const orders = defineQueue({ name: 'orders', schema: v.string(), handle: async () => {} });

    await expect(startLocal({ handlers: { orders: orders as never } })).rejects.toThrow(
      /^handlers\["orders"\] must be a Lambda handler, .* got object\. If this is the result of defineQueue, list it in the setting "queues" instead$/,
    );
  });
});

describe('a local environment that was disposed of', () => {
  it.each([
    ['the relay', 'relay', 0],
    ['the timer', 'timer', 600],
  ] as const)('does not let %s finish its invocation', async (_, functionName, delay) => {
    const events: string[] = [];
    const local = await startLocal({ jobs: [job], observe: ({ kind }) => events.push(kind) });
    const worker = local.faults.freeze({ functionName, at: 'publish', when: 'before' });
    const startAt = new Date(local.clock.now() + seconds(delay));
    await local.jobs.submit(job, { key: 'a', input: '', startAt });
    await local.clock.advance(seconds(delay + 5));
    expect(local.triggeredFaults()).toHaveLength(1);
    const before = [...events];

    await local[Symbol.asyncDispose]();
    worker.thaw();
    await local.clock.advance(seconds(10));

    expect(events).toEqual(before);
  });
});
