import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { commitWithRetry } from '../../lib/core/ports/commit.ts';
import { contentionFailure } from '../../lib/core/ports/store.ts';
import { defineJob, defineQueue, hours } from '../../lib/index.ts';
import type { FaultPoint } from '../../lib/local/faults/fault-points.ts';
import { startLocal } from '../../lib/local/index.ts';
import { own } from '../support/tables.ts';

const mailJob = defineJob({
  name: 'mail',
  input: v.object({}),
  retry: { maxAttempts: 1 },
  run: async (job) => await job.step('send', async () => 'sent'),
});

describe.each(['lambda', 'container'] as const)('transaction conflicts on %s', (runOn) => {
  it.each<FaultPoint>(['claim', 'save', 'complete'])(
    'do not count against a job with one attempt: %s',
    async (point) => {
      const local = await startLocal({ jobs: [mailJob], runOn });
      await local.jobs.submit(mailJob, { key: 'a', input: {} });
      for (let i = 0; i < 6; i++) local.faults.conflict(point);

      await local.clock.advance(hours(6));

      expect(await local.jobs.get(mailJob, 'a')).toMatchObject({ status: 'succeeded' });
    },
  );

  it('do not count against a message, whose writes are saved once', async () => {
    let runs = 0;
    const key = { pk: 'A', sk: 'list' };
    const orders = defineQueue({
      name: 'orders',
      schema: v.string(),
      uses: [own],
      async handle({ body }, { done }) {
        runs += 1;
        return done({ writes: [{ update: own, key, append: { all: [body] } }] });
      },
    });
    const local = await startLocal({ queues: [orders], runOn });
    for (let i = 0; i < 10; i++) local.faults.conflict('commit');

    for (const body of ['A1', 'A2']) await local.queue(orders).send(body, { group: 'A' });
    await local.clock.advance(hours(6));

    expect(runs).toBeGreaterThan(2);
    expect(local.row('own', key)).toMatchObject({ all: ['A1', 'A2'] });
  });
});

describe('a transaction conflict', () => {
  it('does not remove the doubt about an earlier send', async () => {
    const { backend } = await startLocal({});
    let sends = 0;
    const store = Object.create(backend.store, {
      commit: {
        value: async () => {
          if (++sends === 1) return { kind: 'unconfirmed' };
          throw contentionFailure('conflict', []);
        },
      },
    });
    const clock = { ...backend.clock, sleep: async () => {} };

    const result = await commitWithRetry({ store, clock, random: backend.random }, []);

    expect(result).toEqual({ kind: 'unconfirmed' });
  });

  it('can be injected only where there is a commit', async () => {
    const { faults } = await startLocal({});

    expect(() => faults.conflict('publish')).toThrow(/point for a conflict, got "publish"/);
  });
});
