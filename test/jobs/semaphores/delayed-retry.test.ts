import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  days,
  defineJob,
  hours,
  minutes,
  seconds,
  transient,
  unavailable,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import type { CountRun } from '../../support/count-job.ts';

const waitSixHours: CountRun = async ({ retryLater }) => retryLater({ after: hours(6) });

const printJob = (run: CountRun) =>
  defineJob({ name: 'print', input: v.object({ n: v.number() }), group: () => 'printer', run });

/** Submits jobs to one group, and runs the first attempt of the first one, which ends as `wait` does. */
async function startGroup(keys: readonly string[], wait = waitSixHours) {
  const runs: string[] = [];
  const job = printJob(async (attempt) =>
    runs.push(attempt.key) === 1 ? wait(attempt) : undefined,
  );
  const local = await startLocal({ jobs: [job], workers: 1 });
  const start = local.clock.now();
  const submit = (key: string) => local.jobs.submit(job, { key, input: { n: 1 } });
  for (const key of keys) await submit(key);
  await local.clock.advance(minutes(7));
  expect(runs).toEqual([keys[0]]);
  return { ...local, job, runs, start, submit };
}

describe('a job whose next attempt is delayed', () => {
  it.each<[string, CountRun]>([
    ['retryLater', waitSixHours],
    ['a failure', () => Promise.reject(transient('busy', 'busy', { retryAfter: hours(6) }))],
    ['an outage', () => Promise.reject(unavailable('down', 'down', { retryAfter: hours(6) }))],
  ])('frees its group at once if it is cancelled after %s', async (_, wait) => {
    await using local = await startGroup(['first'], wait);
    await local.submit('second');

    const result = await local.jobs.cancel(local.job, 'first');
    await local.clock.advance(seconds(5));

    expect(result).toMatchObject({ status: 'cancelled' });
    expect(local.runs).toEqual(['first', 'second']);
  });

  it.each([false, true])('frees all jobs behind it (force: %s)', async (force) => {
    await using local = await startGroup(['first', 'second', 'third']);

    await local.jobs.cancel(local.job, 'first', { force });
    await local.clock.advance(seconds(5));

    expect(local.runs).toEqual(['first', 'second', 'third']);
  });

  it('runs at once after a retry, before the rest of its group', async () => {
    await using local = await startGroup(['first', 'second']);

    const result = await local.jobs.retry(local.job, 'first');
    await local.clock.advance(seconds(5));

    expect(result).toMatchObject({ status: 'queued' });
    expect(local.runs).toEqual(['first', 'first', 'second']);
  });

  it('frees its group if it is cancelled before its worker has responded to SQS', async () => {
    const job = printJob(async (attempt) =>
      attempt.key === 'first' ? waitSixHours(attempt) : undefined,
    );
    await using local = await startLocal({ jobs: [job] });
    const worker = local.faults.freeze({ at: 'wait', when: 'after' });
    for (const key of ['first', 'second']) {
      await local.jobs.submit(job, { key, input: { n: 1 } });
      await local.clock.advance(seconds(5));
    }

    expect(local.triggeredFaults()).toHaveLength(1);
    await local.jobs.cancel(job, 'first');
    worker.thaw();
    await local.clock.advance(seconds(5));

    expect(await local.jobs.get(job, 'second')).toMatchObject({ status: 'succeeded' });
  });

  it('frees its group if it is cancelled while SQS is down', async () => {
    await using local = await startGroup(['first', 'second']);
    local.faults.outage('job-print', minutes(1));

    const result = await local.jobs.cancel(local.job, 'first');
    await local.clock.advance(minutes(10));

    expect(result).toMatchObject({ status: 'cancelled' });
    expect(local.runs).toEqual(['first', 'second']);
  });

  it.each([
    [30, 30],
    [1_000, 366],
  ])('waits for a retryAfter of %i days for %i days', async (requested, granted) => {
    await using local = await startGroup(['first'], () =>
      Promise.reject(transient('quota', 'try much later', { retryAfter: days(requested) })),
    );

    expect(await local.jobs.get(local.job, 'first')).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      wakeAt: local.start + days(granted),
    });
  });

  it('is neither stuck nor overdue, and nor are the jobs behind it', async () => {
    await using local = await startGroup(['first', 'second']);

    await local.clock.advance(hours(5));

    expect(local.telemetry('job-overdue')).toEqual([]);
    expect(local.telemetry('engine-late')).toEqual([]);
    expect(local.runs).toEqual(['first']);
  });
});
