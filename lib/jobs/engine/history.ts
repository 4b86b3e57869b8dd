// What operators see of a job's past attempts. No decision depends on it.
//
// The job's row lists the attempts with their codes. The details are rows of the table `messages`, because they would
// make every write to the job dearer, and because an attempt that has lost its job may no longer change that row.

import { formatStack } from '../../core/failures/error-stack.ts';
import type { Failure } from '../../core/failures/failure.ts';
import { createFailureText } from '../../core/failures/failure-text.ts';
import type { JobId } from '../../core/ids.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import { durations, tables } from '../../core/resources/resources.ts';
import { type Duration, type Instant, min, timeToLive } from '../../core/time.ts';
import type { Superseded } from '../fencing.ts';
import type { JobRow, PastAttempt, RunningJob } from '../row/job-row.ts';

const maxAttempts = 10;

/** A step's name may have 1 KB, and ten of those would make each write to the job dearer. */
const maxStepNameLength = 100;

/**
 * Returns the partition key of a job's rows in the table `messages`. Their sort keys begin with `failure#` or
 * `refused#`.
 */
export const historyKey = (id: JobId): string => `history#${id}`;

/** Returns the job's `attempts` with the one that ends now. */
export function addPastAttempt(
  job: JobRow,
  code: string,
  endedAt: Instant,
  step?: string,
): PastAttempt[] {
  const { attempts = [], generation, startedAt, worker } = job;
  const named = step !== undefined && step.length <= maxStepNameLength && { step };
  return [...attempts, { generation, startedAt, endedAt, worker, code, ...named }].slice(
    -maxAttempts,
  );
}

/**
 * Builds the write that keeps the message and the stack trace of a failed attempt.
 *
 * It takes the place of the attempt ten generations before, so a job that fails for days has at most ten such rows.
 */
export function buildFailureWrite(
  { id, incarnation, generation }: RunningJob,
  failure: Failure,
  {
    time,
    retention = durations.recordRetention,
  }: { time: Instant; retention?: Duration | undefined },
): StoreWrite {
  return {
    table: tables.messages,
    key: { pk: historyKey(id), sk: `failure#${generation % maxAttempts}` },
    when: [],
    kind: 'put',
    fields: {
      time,
      incarnation,
      generation,
      failure: { ...createFailureText(failure) },
      stack: formatStack(failure),
      ttl: timeToLive(time, min(retention, durations.recordRetention)),
    },
  };
}

/** Builds the write that records a write that DynamoDB refused, because the attempt had lost its job. */
export function buildRefusalWrite(
  job: RunningJob,
  { cause, currentGeneration }: Superseded,
  { action, time }: { readonly action: string; readonly time: Instant },
): StoreWrite {
  return {
    table: tables.messages,
    key: { pk: historyKey(job.id), sk: `refused#${job.attemptId}` },
    when: [],
    kind: 'put',
    fields: {
      time,
      action,
      reason: cause,
      incarnation: job.incarnation,
      generation: job.generation,
      attemptId: job.attemptId,
      currentGeneration,
      ttl: timeToLive(time, durations.recordRetention),
    },
  };
}
