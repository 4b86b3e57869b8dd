/*
 * A job in trouble has three more fields, which put it into the index `errors`. So operators can count failures by
 * their error without reading any job. A healthy job never enters that index, and pays nothing for it.
 *
 * | Partition         | Jobs                                                      | `errorAt`                       |
 * |-------------------|-----------------------------------------------------------|---------------------------------|
 * | `<name>#retrying` | whose last attempt failed or crashed, and that will retry | when the attempts began to fail |
 * | `<name>#failed`   | that have failed unexpectedly, and need an operator       | when the job failed             |
 * | `<name>#expected` | that have failed as expected, like a declined card        | when the job failed             |
 *
 * Readers take only the first items of a partition. If the last two were one, 1,000 declined cards would hide a bug.
 */
import { identifyError } from '../../core/failures/error-ids.ts';
import type { FailureText } from '../../core/failures/failure-text.ts';
import { shards } from '../../core/resources/resources.ts';
import type { Instant } from '../../core/time.ts';
import type { ChangedFields } from './job-row.ts';
import { getShard, type JobRowFields } from './job-row.ts';

export type ErrorPartition = 'retrying' | 'failed' | 'expected';

type Job = Pick<JobRowFields, 'id' | 'name' | 'errorAt'>;

/** Returns the keys of all shards of a partition. */
export const listErrorKeys = (name: string, partition: ErrorPartition): readonly string[] =>
  shards.map((shard) => `${name}#${partition}#${shard}`);

/** Returns the keys of the jobs that have failed, whether that was expected or not. */
export const listFailedKeys = (name: string): readonly string[] => [
  ...listErrorKeys(name, 'failed'),
  ...listErrorKeys(name, 'expected'),
];

/** Returns the fields that record a failure, in the job's row and in the index. */
export function recordFailure(
  job: Job,
  state: 'retrying' | 'failed',
  failure: FailureText,
  now: Instant,
): ChangedFields {
  const partition = state === 'failed' && failure.expected ? 'expected' : state;
  return {
    failure,
    errorKey: `${job.name}#${partition}#${getShard(job.id)}`,
    errorAt: partition === 'retrying' ? (job.errorAt ?? now) : now,
    error: { id: identifyError(failure), ...(failure.expected && { expected: true }) },
  };
}

/** Takes a job out of the index. */
export const noError: ChangedFields = { errorKey: undefined, errorAt: undefined, error: undefined };
