import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { JobAnswer } from '../../../lib/batch/answers.ts';
import { Failure } from '../../../lib/core/failures/failure.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { type Attempt, defineJob, hours, minutes, seconds, transient } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import type { AttemptSettings } from '../../support/count-job.ts';

type Run = (job: Attempt<object>, n: number) => Promise<JobAnswer<unknown>>;

/** Runs one job until it has ended. `run` also gets the number of the attempt. */
async function runToEnd(
  limits: AttemptSettings,
  run: Run,
  fault: (local: LocalEnvironment) => void = () => {},
) {
  let runs = 0;
  const job = defineJob({
    name: 'limited',
    input: v.object({}),
    ...limits,
    run: (attempt) => {
      runs += 1;
      return run(attempt, runs);
    },
  });
  await using local = await startLocal({ jobs: [job] });
  fault(local);
  await local.jobs.submit(job, { key: 'a', input: {} });
  const idleResult = await local.runUntilIdle({ timeout: hours(48) });
  return {
    idleResult,
    runs,
    row: local.row('jobs', jobRowKey(createJobId('limited', 'a'))),
    events: local.events(job),
    crashes: local.telemetry('job-crashed').map(({ at }) => at),
  };
}

const throwTransient: Run = async () => {
  throw transient('no-luck', 'it did not work');
};
const interrupt: Run = async () => {
  throw new Failure('stopped', 'not yet', { action: 'retry-uncounted' });
};
const crashWorkers = (times: number) => (local: LocalEnvironment) =>
  local.faults.crash({ at: 'handle', when: 'before', times });

describe('a job that reaches a limit', () => {
  it('fails as crashed-too-often after five crashes, which span over an hour', async () => {
    const { row, runs, events, crashes } = await runToEnd({}, throwTransient, crashWorkers(1_000));

    expect(runs).toBe(0);
    expect(crashes).toHaveLength(5);
    expect(row).toMatchObject({
      status: 'failed',
      failure: { code: 'crashed-too-often', facts: { limit: 5, crashes: 5 } },
      crashes: 5,
      failures: 0,
    });
    expect(Number(crashes[4]) - Number(crashes[0])).toBeGreaterThan(hours(1));
    expect(events).toMatchObject([{ type: 'limited.failed', data: { code: 'crashed-too-often' } }]);
  });

  it('cannot repeat for ever by throwing an uncounted failure while it has time', async () => {
    const { row, runs } = await runToEnd({}, interrupt);

    expect(runs).toBe(6);
    expect(row).toMatchObject({ status: 'failed', failure: { code: 'stopped' } });
  });
});

describe('the limits of a job', () => {
  it('let it succeed if it stays just below both', async () => {
    const run: Run = async (attempt, n) => {
      if (n <= 2) return throwTransient(attempt, n);
      return n;
    };

    const limits = { retry: { maxAttempts: 3 } };
    const { idleResult, row } = await runToEnd(limits, run, crashWorkers(4));

    expect(idleResult).toEqual({ kind: 'idle' });
    expect(row).toMatchObject({ status: 'succeeded', failures: 2, crashes: 4 });
  });

  it('give it 15 minutes locally, less the margin, if its timeout says so', async () => {
    const { events } = await runToEnd({ timeout: minutes(15) }, async (attempt) =>
      attempt.remaining(),
    );

    expect(events).toMatchObject([{ data: minutes(15) - seconds(5) }]);
  });
});
