import { describe, expect, it } from 'vitest';
import { hours, minutes } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { createLargeInput, fullPathJob } from '../../support/full-path-job.ts';
import { getFile } from '../../support/job-file.ts';

type Action = (local: LocalEnvironment) => Promise<unknown>;

/** Freezes the worker at a step, lets the operator act, and thaws the worker after the job has ended. */
async function runScenario(action: Action, step: number) {
  await using local = await startLocal({ jobs: [fullPathJob] });
  const frozen = local.faults.freeze({ step, functionName: 'job-walk', worker: 1 });
  await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput('complete') });
  await local.clock.advance(minutes(0.25));
  // After a late step, the job has succeeded already.
  await action(local).catch((error) => expect(error).toMatchObject({ code: 'job-ended' }));
  const idleResult = [await local.runUntilIdle()];
  const before = await local.jobs.get(fullPathJob, 'a');

  frozen.thaw();
  await local.clock.advance(hours(26));
  idleResult.push(await local.runUntilIdle());

  const orphans: string[] = [];
  const result = await getFile(local.jobs, fullPathJob, 'a');
  for await (const key of local.backend.bucket.list('results/'))
    if (key !== result?.key) orphans.push(key);
  return {
    triggered: local.triggeredFaults().some(({ kind }) => kind === 'freeze'),
    idleResult: idleResult.map(({ kind }) => kind),
    before,
    after: await local.jobs.get(fullPathJob, 'a'),
    ends: local.events(fullPathJob).map(({ type }) => type),
    orphans,
  };
}

describe.each<[string, Action, readonly string[]]>([
  [
    'cancels by force',
    (local) => local.jobs.cancel(fullPathJob, 'a', { force: true }),
    ['cancelled', 'succeeded'],
  ],
  ['requests a cancel', (local) => local.jobs.cancel(fullPathJob, 'a'), ['cancelled', 'succeeded']],
  [
    'retries the job by force',
    (local) => local.jobs.retry(fullPathJob, 'a', { force: true }),
    ['succeeded'],
  ],
])(
  'an operator who %s while the worker is frozen at each of its steps in turn',
  (_, action, ends) => {
    it('ends up with one published outcome, which the thawed worker does not change', async () => {
      const statuses = new Set<string | undefined>();
      let step = 1;
      for (; ; step++) {
        const outcome = await runScenario(action, step);
        if (!outcome.triggered) break;

        expect(outcome.idleResult, `step ${step}`).toEqual(['idle', 'idle']);
        expect(outcome.after, `step ${step}`).toEqual(outcome.before);
        expect(outcome.ends, `step ${step}`).toEqual([`walk.${outcome.after?.status}`]);
        expect(outcome.orphans, `step ${step}`).toEqual([]);
        statuses.add(outcome.after?.status);
      }

      expect(step).toBeGreaterThan(12);
      expect([...statuses].sort()).toEqual(ends);
    });
  },
);
