import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  defineConsumer,
  defineJob,
  deltaProjection,
  minutes,
  snapshotProjection,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { definePlainTable } from '../../support/tables.ts';

const countJob = defineJob({
  name: 'count',
  input: v.object({ n: v.number() }),
  group: ({ n }) => `g${n % 2}`,
  async run(job) {
    return { n: job.input.n };
  },
});

const results = snapshotProjection({
  events: countJob,
  name: 'shelf',
  table: 'read',
  change(event) {
    const key = { pk: event.job.key, sk: 'row' };
    if (event.type !== 'count.succeeded') return { kind: 'remove', key };
    return { kind: 'put', key, fields: { n: event.data.n } };
  },
});
const totals = deltaProjection({
  events: countJob,
  name: 'totals',
  table: 'read',
  change: (event) =>
    event.type === 'count.succeeded'
      ? { kind: 'add', key: { pk: 'total', sk: 'row' }, add: { n: event.data.n, jobs: 1 } }
      : { kind: 'skip' },
  onGap: 'fill',
});
const projectionConsumer = defineConsumer({
  name: 'reading',
  events: countJob,
  projections: [results, totals],
});
const mail = definePlainTable('mail');
const mailConsumer = defineConsumer({
  name: 'mailing',
  uses: [mail],
  events: countJob,
  handle: async (event, { done }) =>
    done({
      writes: [
        {
          update: mail,
          key: { pk: event.job.key, sk: 'mail' },
          add: { sent: 1 },
        },
      ],
    }),
});

const startEnvironment = (seed = 1) =>
  startLocal({
    jobs: [countJob],
    consumers: [projectionConsumer, mailConsumer],
    seed,
  });
const names = Array.from({ length: 8 }, (_, i) => `job-${i}`);

describe('consumers in a local environment', () => {
  it.each([1, 2, 3, 4, 5])(
    'count each event once despite crashes, lost responses and duplicates (seed %i)',
    async (seed) => {
      await using local = await startEnvironment(seed);
      injectFaults(local, seed);
      for (const [n, key] of names.entries())
        await local.jobs.submit(countJob, { key, input: { n } });
      await local.clock.advance(minutes(1));
      expect((await local.runUntilIdle()).kind).toBe('idle');

      expect(local.row('read', { pk: 'total', sk: 'row' })).toMatchObject({ n: 28, jobs: 8 });
      for (const [n, key] of names.entries()) {
        expect(local.row('read', { pk: key, sk: 'row' })).toMatchObject({ n });
        expect(local.row('mail', { pk: key, sk: 'mail' })).toMatchObject({ sent: 1 });
      }
      const triggered = new Set(local.triggeredFaults().map(({ kind }) => kind));
      for (const kind of ['crash', 'deliverTwice', 'loseResponse'])
        expect(triggered).toContain(kind);
    },
  );
});

function injectFaults(
  { faults }: Awaited<ReturnType<typeof startEnvironment>>,
  seed: number,
): void {
  for (const consumer of ['reading', 'mailing']) {
    for (let i = 0; i < 3; i++) faults.deliverTwice(`${consumer}.fifo`);
    for (let step = seed; step <= 12; step += seed)
      faults.crash({ step, functionName: consumer, worker: 1 });
  }
  for (let i = 0; i < 6; i++) faults.loseResponse('commit');
}
