import { describe, expect, it } from 'vitest';
import type { FaultPoint } from '../../../lib/local/faults/fault-points.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import {
  createLargeInput,
  finalEventTypes,
  groupedFullPathJob,
  type PathOutcome,
} from '../../support/full-path-job.ts';
import { getFile } from '../../support/job-file.ts';

/** Runs three jobs of one group with a fault. */
async function runScenario(pathOutcome: PathOutcome, fault: (local: LocalEnvironment) => void) {
  await using local = await startLocal({ jobs: [groupedFullPathJob] });
  fault(local);
  const keys = ['a', 'b', 'c'];
  for (const key of keys)
    await local.jobs.submit(groupedFullPathJob, {
      key,
      input: createLargeInput(pathOutcome),
    });

  const idleResult = await local.runUntilIdle();
  const views = await Promise.all(keys.map((key) => local.jobs.get(groupedFullPathJob, key)));
  const results = await Promise.all(
    keys.map((key) => getFile(local.jobs, groupedFullPathJob, key)),
  );
  const kept = new Set(results.map((result) => result?.key));
  const orphans: string[] = [];
  for await (const key of local.backend.bucket.list('results/'))
    if (!kept.has(key)) orphans.push(key);
  return {
    idleResult,
    views,
    orphans,
    triggered: local.triggeredFaults().filter(({ kind }) => kind !== 'thaw').length,
    events: local.events(groupedFullPathJob),
    failed: local.telemetry('job-failed'),
  };
}

/** Checks that each job ended once, that the ends were published in order, and that no orphan is left. */
function check(
  outcome: Awaited<ReturnType<typeof runScenario>>,
  pathOutcome: PathOutcome,
  label: string,
): void {
  const end = pathOutcome === 'fail' ? 'failed' : 'succeeded';
  expect(outcome.idleResult, label).toEqual({ kind: 'idle' });
  expect(
    outcome.views.map((view) => view?.status),
    label,
  ).toEqual([end, end, end]);
  const ends = outcome.events.filter(({ type }) => type === finalEventTypes[pathOutcome]);
  expect(new Set(ends.map(({ id }) => id)).size, label).toBe(3);
  expect(new Set(outcome.events.map(({ id }) => id)).size, label).toBe(3);
  expect([...new Set(ends.map(({ job }) => job.key))], label).toEqual(['a', 'b', 'c']);
  expect(outcome.orphans, label).toEqual([]);
}

describe.each<[string, PathOutcome]>([
  ['job-walk', 'complete'],
  ['job-walk', 'fail'],
  ['job-walk', 'retry-later'],
  ['relay', 'complete'],
  ['relay', 'retry-later'],
  ['wake-ups', 'retry-later'],
  ['cleanup', 'fail'],
])('a crash at each step of %s (%s)', (functionName, pathOutcome) => {
  it('still ends every job, publishes every end and leaves no orphan', async () => {
    let step = 1;
    for (; ; step++) {
      const outcome = await runScenario(pathOutcome, (local) =>
        local.faults.crash({ step, functionName, worker: 1 }),
      );
      check(outcome, pathOutcome, `step ${step}`);
      if (outcome.triggered === 0) break;
    }

    expect(step).toBeGreaterThan(4);
  });
});

describe.each<[FaultPoint, PathOutcome]>([
  ['claim', 'complete'],
  ['write', 'complete'],
  ['complete', 'complete'],
  ['complete', 'fail'],
  ['wait', 'retry-later'],
  ['wake', 'retry-later'],
  ['publish', 'complete'],
  ['assign', 'complete'],
  ['mark-reconciled', 'complete'],
])('a lost response at %s (%s)', (at, pathOutcome) => {
  it('causes no failure, and each job ends once', async () => {
    const outcome = await runScenario(pathOutcome, (local) => local.faults.loseResponse(at));

    expect(outcome.triggered).toBe(1);
    check(outcome, pathOutcome, at);
    if (pathOutcome !== 'fail') expect(outcome.failed).toEqual([]);
    expect(outcome.views.every((view) => (view?.generation ?? 9) <= 2)).toBe(true);
  });
});

describe('a job message that is delivered twice', () => {
  it('runs once', async () => {
    const outcome = await runScenario('complete', (local) =>
      local.faults.deliverTwice('job-walk.fifo'),
    );

    check(outcome, 'complete', 'twice');
    expect(outcome.views.map((view) => view?.generation)).toEqual([1, 1, 1]);
  });
});
