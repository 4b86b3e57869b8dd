// A worker that crashes can't end its attempt. So whoever finds its expired lease does that: the timer, or the worker
// to which SQS delivers the job's message again. The job then waits for a retry, as it does after any other failure.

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
 * Returns `undefined` if DynamoDB refuses that, because the worker is alive after all, or somebody else was faster.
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

export function buildCrash(job: RunningJob, now: Instant, random: Random): Transition {
  // We remove the `attemptId`, by which a worker recognizes its own writes. Otherwise:
  // 1. A worker freezes, and we make its job wait for a retry.
  // 2. The worker wakes up, and tries to make the job wait too. DynamoDB refuses that, and returns the row.
  // 3. The row waits and has its `attemptId`, so the worker believes that an earlier send of its write succeeded.
  const set = {
    ...newOrphans,
    attempts: addPastAttempt(job, 'crashed', now),
    attemptId: undefined,
  };
  // A renewal of the lease and a saved step leave the version alone. Both show that the worker is alive.
  const when: StoreCondition[] = [
    { kind: 'less', field: 'leaseUntil', value: getLeaseCutoff(now), guard: 'lease' },
    { kind: 'equals', field: 'crashes', value: job.crashes, guard: 'crashes' },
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
    const failure = transient('crashed', 'the worker crashed or timed out while running this job');
    return extendChange(retry, {
      set: recordFailure(job, 'retrying', createFailureText(failure), now),
    });
  }
  return fail(job, createFailureText(crashedTooOftenFailure(crashes)), now);
}

/**
 * The delays are 0, 5, 20 and 45 minutes, so a team has over an hour to roll a bad deployment back. Each is lengthened
 * at random by up to half, so that jobs that crashed together don't return together.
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
