/*
 * Records a job's past attempts, so that operators can see them. No decision depends on this history.
 *
 * The job's own row has only a short list, `attempts`, with the times and the error code of each attempt. Details such
 * as stack traces go into separate rows in the DynamoDB table `messages`, for two reasons:
 * - DynamoDB charges for a write by the size of the whole row, so a larger job row would make every write cost more.
 * - We also record workers that have lost their job, and such a worker may no longer write to the job's row.
 */

import { formatStack } from '../../core/failures/error-stack.ts';
import type { Failure } from '../../core/failures/failure.ts';
import { createFailureText } from '../../core/failures/failure-text.ts';
import type { JobId } from '../../core/ids.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { tryCommit } from '../../core/ports/commit.ts';
import type { InvocationScope } from '../../core/ports/invocation-scope.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { failedAttemptKey, historyKey, refusedWriteKey } from '../../core/stored/job-keys.ts';
import { tables } from '../../core/stored/names.ts';
import { type Duration, type Instant, min, timeToLive } from '../../core/time.ts';
import type { Superseded } from '../fencing.ts';
import type { JobRow, RunningJob } from '../row/job-row.ts';
import type { PastAttempt } from '../row/nested-fields.ts';

/** The `code` of an attempt that an operator has taken away from its worker. */
export const stoppedByOperator = 'stopped-by-operator';

const maxKeptAttempts = 10;

/** We leave longer step names out of `attempts`, because a name may have 1 KB, and ten would bloat the job's row. */
const maxStepNameLength = 100;

/** Appends the attempt that is ending to the job's `attempts`, and returns the newest ten. */
export function addPastAttempt(
  job: JobRow,
  code: string,
  endedAt: Instant,
  step?: string,
): PastAttempt[] {
  const { attempts = [], generation, startedAt, worker } = job;
  const stepField = step !== undefined && step.length <= maxStepNameLength && { step };
  const earlier = countPastAttempts(job);
  const countField = earlier !== undefined &&
    earlier + 1 >= maxKeptAttempts && { count: earlier + 1 };
  const attempt = { generation, startedAt, endedAt, worker, code, ...stepField, ...countField };
  return [...attempts, attempt].slice(-maxKeptAttempts);
}

/** Returns how many of a job's attempts were unsuccessful, or `undefined` if its row doesn't tell. */
export function countPastAttempts({ attempts = [] }: JobRow): number | undefined {
  return attempts.length < maxKeptAttempts ? attempts.length : attempts.at(-1)?.count;
}

/**
 * Builds the write that keeps the message and the stack trace of a failed attempt.
 *
 * The job's generation rises with each attempt, and the sort key uses it modulo ten. New rows therefore overwrite old
 * ones, and even a job that fails for days has at most ten such rows.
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
    key: failedAttemptKey(id, generation % maxKeptAttempts),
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

/**
 * Builds the history row for a worker that tried to change a job after losing it, for example to another worker.
 * DynamoDB has refused that change, and `action` says what the worker was trying to do.
 */
export function buildRefusalWrite(
  job: RunningJob,
  { cause, currentGeneration }: Superseded,
  { action, time }: { readonly action: string; readonly time: Instant },
): StoreWrite {
  return {
    table: tables.messages,
    key: refusedWriteKey(job.id, job.attemptId),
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

/** Deletes the history rows of an erased job, whose error messages may contain personal data. Returns their number. */
export async function deleteHistory(
  backend: Pick<Backend, 'store' | 'clock' | 'random'>,
  id: JobId,
  scope?: InvocationScope,
): Promise<number> {
  let count = 0;
  const pk = historyKey(id);
  for await (const { sk } of backend.store.query(tables.messages, { pk })) {
    const key = { pk, sk: String(sk) };
    await tryCommit(backend, [{ table: tables.messages, key, when: [], kind: 'delete' }], scope);
    count += 1;
  }
  return count;
}
