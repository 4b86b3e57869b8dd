import { expect, it } from 'vitest';
import { days, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import { simulateWithCheckers } from '../../proofs/simulation/checkers/simulate.ts';
import { stepsJob } from './helpers.ts';

/** With `maxAttempts: 1`, a single false `steps-changed` would fail the job. */
const parallelJob = stepsJob(
  async (job) => {
    const vote = async (as: string) => (await job.waitFor('vote', { as, timeout: days(9) }))?.id;
    const [result, ...data] = await Promise.all([
      job.step('file', () => job.writeFile('report', 'done', { contentType: 'text/plain' })),
      job
        .step('large', () => 'x'.repeat(5_000))
        .then((text) => job.step('count', () => text.length)),
      job
        .step('ship', () => Promise.reject(permanent('no-stock', 'sold out')))
        .catch(() => job.step('refund', () => 'refunded')),
      job.sleep('short', seconds(3)).then(() => job.sleep('long', minutes(5))),
      vote('first'),
      vote('second'),
    ]);
    return job.complete({ file: result, output: data.map((value) => value ?? null) });
  },
  { retry: { maxAttempts: 1 } },
);

it('gives parallel steps and waits the same results under random faults', async () => {
  const result = await simulateWithCheckers({
    jobs: [parallelJob],
    seeds: 40,
    faults: ['crash', 'loseResponse', 'deliverTwice', 'arriveLate', 'arriveTwice'],
    async scenario({ jobs, clock }, random) {
      await jobs.submit(parallelJob, { key: 'a', input: null });
      for (const id of ['z', 'y']) {
        await clock.advance(seconds(random.fraction() * 5));
        await jobs.notify(parallelJob, 'a', { name: 'vote', id, data: '' });
      }
      await clock.advance(hours(6));
    },
    async check({ jobs }) {
      const view = await jobs.get(parallelJob, 'a');
      expect(view, JSON.stringify(view)).toMatchObject({
        output: [5_000, 'refunded', null, 'z', 'y'],
        file: { size: 4 },
      });
    },
  });

  expect(result.kind === 'failed' ? `${result.reason}\n${result.trace}` : result.kind).toBe(
    'passed',
  );
});
