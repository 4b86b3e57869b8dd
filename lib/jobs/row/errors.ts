/*
 * Maintains the fields that put a failing job into `errors`, a sparse DynamoDB index. With that index, operators can
 * count failures by their error without reading any job's row. A healthy job is not in the index, so it costs nothing.
 *
 * The fields are `errorKey` (the partition key), `errorAt` (the sort key) and `error`, which identifies the error. Each
 * job definition has three partitions, where `<name>` is the definition's name:
 *
 * | Partition         | Jobs                                                      | `errorAt`                       |
 * |-------------------|-----------------------------------------------------------|---------------------------------|
 * | `<name>#retrying` | whose last attempt failed or crashed, and that will retry | when the attempts began to fail |
 * | `<name>#failed`   | that have failed unexpectedly, and need an operator       | when the job failed             |
 * | `<name>#expected` | that have failed as expected, like a declined card        | when the job failed             |
 *
 * We keep `failed` and `expected` apart because queries read only a limited number of jobs from a partition. In a
 * shared partition, 1,000 declined cards could hide the one job that has failed because of a bug.
 *
 * To spread the load, each partition is split into *shards*, whose number ends the key, as in `invoice#failed#3`.
 */

import type { FailureText } from '../../core/failures/failure-text.ts';
import { identifyError } from '../../core/stored/error-ids.ts';
import { formatErrorKey, getShard, listErrorKeys } from '../../core/stored/index-keys.ts';
import type { Instant } from '../../core/time.ts';
import type { ChangedFields, JobRowFields } from './job-row.ts';

type Job = Pick<JobRowFields, 'id' | 'name' | 'errorAt'>;

/** Returns each `errorKey` under which failed jobs are listed, whether their failure was expected or not. */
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
    errorKey: formatErrorKey(job.name, partition, getShard(job.id)),
    errorAt: partition === 'retrying' ? (job.errorAt ?? now) : now,
    error: { id: identifyError(failure), ...(failure.expected && { expected: true }) },
  };
}

/** A change that takes a job out of the index. Setting a field to `undefined` removes it from the row. */
export const noError: ChangedFields = { errorKey: undefined, errorAt: undefined, error: undefined };
