import assert from 'node:assert/strict';
import * as v from 'valibot';
import { days, defineJob, hours, minutes, permanent } from '../../../lib/index.ts';
import { listNeededKeys } from '../../../lib/jobs/candidates.ts';
import { assembleParts, type LocalParts } from '../../../lib/local/assemble.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';
import { readLocalJobs, startEnvironment } from '../../../lib/local/start-local.ts';
import { checkEndState } from './checkers/check-end.ts';
import { createRunChecker } from './checkers/run-checker.ts';

const retention = days(30);

/** Every job uploads a file. Every tenth fails, which makes that an orphan. */
const report = defineJob({
  name: 'report',
  input: v.number(),
  retention,
  async run(job) {
    const result = await job.writeFile('report.txt', 'text', { contentType: 'text/plain' });
    return job.input % 10 === 0
      ? Promise.reject(permanent('requested', 'every tenth job fails'))
      : job.complete({ file: result });
  },
});

/** Runs jobs over 90 days under the simulation's checkers. Throws unless exactly those of the last 30 days are left. */
export async function runNinetyDays(jobCount: number) {
  let violation: string | undefined;
  const parts = assembleParts(
    { jobs: [report], timeout: minutes(15) },
    {
      sweepInterval: hours(1),
      onEffect(effect) {
        violation ??= checker.checkEffect(effect);
      },
    },
  );
  const checker = createRunChecker(parts, () => {});
  await using local = startEnvironment(parts);

  let submitted = 0;
  for (let day = 1; day <= 90; day++) {
    await local.clock.advance(hours(12));
    if (day % 12 === 5) injectFaults(local);
    for (; submitted < (jobCount * day) / 90; submitted++)
      await local.jobs.submit(report, { key: String(submitted), input: submitted });
    await local.clock.advance(hours(12));
  }
  // The second sweep of the last failed jobs takes a day.
  await local.clock.advance(days(2));
  const cutoff = local.clock.now() - retention;

  assert.equal(violation, undefined);
  assert.deepEqual(await checkEndState(parts, true), []);
  return checkWhatIsLeft(parts, local, { jobCount, cutoff });
}

function injectFaults({ faults }: LocalEnvironment): void {
  faults.dropBatch();
  faults.loseResponse('expire');
  faults.crash({ functionName: 'job-report', at: 'write', when: 'after' });
  faults.crash({ functionName: 'cleanup', at: 'commit', when: 'before' });
}

function checkWhatIsLeft(
  parts: LocalParts,
  local: LocalEnvironment,
  { jobCount, cutoff }: Record<'jobCount' | 'cutoff', number>,
) {
  const endTimes = new Map(local.events(report).map(({ job, time }) => [job.id, time]));
  const recentIds = [...endTimes].filter(([, time]) => time >= cutoff).map(([id]) => id);
  const jobs = readLocalJobs(parts);
  const objects = parts.bucket.keys('');

  assert.equal(endTimes.size, jobCount, 'every job has published its event');
  assert.deepEqual(new Set(jobs.map(({ id }) => id)), new Set(recentIds));
  assert.deepEqual(new Set(objects), new Set(jobs.flatMap(listNeededKeys)));
  return {
    events: endTimes.size,
    jobsLeft: jobs.length,
    objectsLeft: objects.length,
    faults: local.triggeredFaults().length,
  };
}
