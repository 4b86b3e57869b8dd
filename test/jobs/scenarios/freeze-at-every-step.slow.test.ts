import { describe, expect, it } from 'vitest';
import { minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import {
  createLargeInput,
  finalEventTypes,
  fullPathJob,
  type PathOutcome,
} from '../../support/full-path-job.ts';
import { getFile } from '../../support/job-file.ts';

/** Freezes a function's first worker at a step, and thaws it after the job has ended. */
async function runScenario(pathOutcome: PathOutcome, functionName: string, step: number) {
  await using local = await startLocal({ jobs: [fullPathJob] });
  const frozen = local.faults.freeze({ step, functionName, worker: 1 });
  await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput(pathOutcome) });
  await local.runUntilIdle();
  const before = await local.jobs.get(fullPathJob, 'a');
  const published = local.events(fullPathJob).length;

  frozen.thaw();
  await local.clock.advance(minutes(30));

  return {
    triggered: local.triggeredFaults().some(({ kind }) => kind === 'freeze'),
    before,
    after: await local.jobs.get(fullPathJob, 'a'),
    idleResult: await local.runUntilIdle(),
    events: local.events(fullPathJob),
    published,
    result: await getFile(local.jobs, fullPathJob, 'a'),
    refusedWrites: local.telemetry('write-refused').length,
    crashes: local.telemetry('job-crashed').length,
  };
}

describe.each<PathOutcome>(['complete', 'fail', 'retry-later'])(
  'a worker that freezes at each of its steps in turn (%s)',
  (pathOutcome) => {
    it('changes nothing and publishes nothing once its job was retried', async () => {
      let step = 1;
      let refusedWrites = 0;
      let crashes = 0;
      for (; ; step++) {
        const outcome = await runScenario(pathOutcome, 'job-walk', step);
        if (!outcome.triggered) break;

        expect(outcome.idleResult, `step ${step}`).toEqual({ kind: 'idle' });
        expect(outcome.after, `step ${step}`).toEqual(outcome.before);
        expect(outcome.events.length, `step ${step}`).toBe(outcome.published);
        expect(outcome.events.map(({ type }) => type)).toEqual([finalEventTypes[pathOutcome]]);
        if (pathOutcome !== 'fail')
          expect(outcome.result, `step ${step}`).toMatchObject({ size: 6 });
        // DynamoDB refuses a request that was already on its way. Later requests are never sent.
        expect(outcome.refusedWrites, `step ${step}`).toBeLessThanOrEqual(1);
        refusedWrites += outcome.refusedWrites;
        crashes += outcome.crashes;
      }

      expect(step).toBeGreaterThan(12);
      expect(crashes).toBeGreaterThan(3);
      expect(refusedWrites).toBeGreaterThan(0);
    });
  },
);

describe('a relay that freezes at each of its steps in turn', () => {
  it('loses no event, and its late events are duplicates with the same id', async () => {
    let step = 1;
    for (; ; step++) {
      const outcome = await runScenario('complete', 'relay', step);
      if (!outcome.triggered) break;

      expect(outcome.idleResult, `step ${step}`).toEqual({ kind: 'idle' });
      expect(outcome.after, `step ${step}`).toMatchObject({ status: 'succeeded' });
      expect(new Set(outcome.events.map(({ id }) => id)).size, `step ${step}`).toBe(1);
    }

    expect(step).toBeGreaterThan(4);
  });
});
