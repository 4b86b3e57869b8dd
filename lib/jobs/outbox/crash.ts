/*
 * Ends the attempt of a job whose worker has crashed.
 *
 * A worker owns a job for a limited time, its *lease*. A job that is still running after its lease has expired counts
 * as crashed. That is noticed either by the timer, a Lambda function that runs every minute, or by the worker to which
 * SQS delivers the job's message again. Both call this file, which makes the job wait for a retry, unless the job has
 * crashed too often or someone has asked to cancel it.
 */

import { type Failure, fatal, transient } from '../../core/failures/failure.ts';
import { createFailureText } from '../../core/failures/failure-text.ts';
import type { Random } from '../../core/ports/clock.ts';
import type { StoreCondition } from '../../core/ports/store.ts';
import { addDuration, type Duration, type Instant, minutes, multiply } from '../../core/time.ts';
import { emitCrash } from '../attempt/telemetry.ts';
import { maxCrashes } from '../constants.ts';
import type { Engine } from '../engine/engine.ts';
import { tryWrites } from '../engine/engine.ts';
import { addPastAttempt } from '../engine/history.ts';
import { buildTransition, extendChange, type Transition } from '../engine/job-writes.ts';
import { schemaIsKnown } from '../fencing.ts';
import { recordFailure } from '../row/errors.ts';
import { getLeaseCutoff, type JobRow, type RunningJob } from '../row/job-row.ts';
import { end, fail, type JobChange, newOrphans, waitForRetry } from '../transitions.ts';

/**
 * Ends the attempt of a job whose lease has expired, and returns the job's new row.
 *
 * Returns `undefined` if DynamoDB refuses the write, because the worker is alive after all or the job has changed.
 */
export async function endCrashedAttempt(
  engine: Engine,
  job: RunningJob,
): Promise<JobRow | undefined> {
  const { job: next, writes } = buildCrash(job, engine.clock.now(), engine.random);
  if (!(await tryWrites(engine, writes))) return undefined;
  emitCrash(engine, job, next);
  return next;
}

/** Builds the write that records a crash, together with the job's row as it will be afterwards. */
export function buildCrash(job: RunningJob, now: Instant, random: Random): Transition {
  const set = {
    // The worker may have uploaded files that nobody needs. These fields tell the cleanup function to look for them.
    ...newOrphans,
    attempts: addPastAttempt(job, 'crashed', now),
    // A worker recognizes its own writes by the `attemptId` in the row, so we must remove it. Otherwise:
    // 1. A worker freezes, and we make its job wait for a retry.
    // 2. The worker wakes up, and also tries to make the job wait. DynamoDB refuses that write, and returns the row.
    // 3. The worker sees a waiting job with its own `attemptId`, and wrongly concludes that its write has succeeded.
    attemptId: undefined,
  };
  // `buildTransition` adds the condition that the row's version is unchanged. But a worker that is still alive may
  // renew its lease or save a step, and neither raises the version. So we also check the fields that those writes
  // change: a renewal moves `leaseUntil`, and saving a step resets `crashes` to 0.
  const when: StoreCondition[] = [
    { kind: 'less', field: 'leaseUntil', value: getLeaseCutoff(now), guard: 'lease' },
    { kind: 'equals', field: 'crashes', value: job.crashes, guard: 'crashes' },
    // Leave the row alone if a newer version of lanekeeper has written it.
    schemaIsKnown,
  ];
  const change = decideAfterCrash(job, now, random);
  return buildTransition(job, extendChange(change, { set, add: { crashes: 1 }, when }), now);
}

function decideAfterCrash(job: RunningJob, now: Instant, random: Random): JobChange {
  if (job.cancelRequestedAt !== undefined)
    return end(job, { name: 'cancelled', data: { reason: job.cancelReason } });
  const crashes = job.crashes + 1;
  if (crashes < maxCrashes) {
    const retry = waitForRetry(job, addDuration(now, chooseDelay(job.crashes, random)));
    const failure = transient(
      'crashed',
      "the worker crashed or timed out while running this job. Look for the cause in the worker's log",
    );
    return extendChange(retry, {
      set: recordFailure(job, 'retrying', createFailureText(failure), now),
    });
  }
  return fail(job, createFailureText(crashedTooOftenFailure(crashes)), now);
}

/**
 * Returns the delay before the retry. After the first four crashes it is 0, 5, 20 and 45 minutes, so a team has over an
 * hour to roll a bad deployment back before the fifth crash fails the job. We add up to 50% at random, so that jobs
 * that crashed together don't return together.
 */
function chooseDelay(earlierCrashes: number, random: Random): Duration {
  return multiply(minutes(5), earlierCrashes ** 2 * (1 + random.fraction() / 2));
}

function crashedTooOftenFailure(crashes: number): Failure {
  return fatal(
    'crashed-too-often',
    `${crashes} workers crashed or timed out while running this job. Look for the cause in the function's log, and raise memorySize if they ran out of memory`,
    { facts: { crashes, limit: maxCrashes } },
  );
}
