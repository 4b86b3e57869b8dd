/*
 * A job in trouble has three more fields, which put it into the index `errors`. So operators can count failures by
 * their error without reading any job. A healthy job never enters that index, and pays nothing for it.
 *
 * | Partition         | Jobs                                                      | `errorAt`                       |
 * |-------------------|-----------------------------------------------------------|---------------------------------|
 * | `<name>#retrying` | whose last attempt failed or crashed, and that will retry | when the attempts began to fail |
 * | `<name>#failed`   | that have failed                                          | when the job failed             |
 */
import { identifyError } from '../../core/failures/error-ids.ts';
import type { FailureText } from '../../core/failures/failure-text.ts';
import { shards } from '../../core/resources/resources.ts';
import type { Instant } from '../../core/time.ts';
import type { ChangedFields } from '../transitions.ts';
import { getShard, type JobFields } from './job-row.ts';

export type ErrorPartition = 'retrying' | 'failed';

type Job = Pick<JobFields, 'id' | 'name' | 'errorAt'>;

/** Returns the keys of all shards of a partition. */
export const listErrorKeys = (name: string, partition: ErrorPartition): readonly string[] =>
  shards.map((shard) => `${name}#${partition}#${shard}`);

/** Returns the fields that record a failure, in the job's row and in the index. */
export function recordFailure(
  job: Job,
  partition: ErrorPartition,
  failure: FailureText,
  now: Instant,
): ChangedFields {
  return {
    failure,
    errorKey: `${job.name}#${partition}#${getShard(job.id)}`,
    errorAt: partition === 'retrying' ? (job.errorAt ?? now) : now,
    error: { id: identifyError(failure), ...(failure.expected && { expected: true }) },
  };
}

/** Takes a job out of the index. */
export const noError: ChangedFields = { errorKey: undefined, errorAt: undefined, error: undefined };
