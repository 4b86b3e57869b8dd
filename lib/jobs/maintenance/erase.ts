/*
 * Erases the user's data from a job that has ended, when an operator asks for that in one of our tools.
 *
 * The data is in three places: the job's DynamoDB row, its inputs and files in S3, and its history of errors in the
 * table `messages`. The row itself stays, without the data, and gets the field `erasedAt`.
 */

import type { JobId } from '../../core/ids.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Bucket } from '../../core/ports/bucket.ts';
import { historyKey } from '../../core/stored/job-keys.ts';
import { tables } from '../../core/stored/names.ts';
import { getIncarnationPrefix, inputPrefix } from '../../core/stored/s3-keys.ts';
import { type ChangeResult, changeJob } from '../client/operator-actions.ts';
import { createEngine } from '../engine/create-engine.ts';
import { type Engine, type JobCheck, tryWrites } from '../engine/engine.ts';
import { deleteHistory } from '../engine/history.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { readJobOrThrow } from '../engine/malformed-rows.ts';
import { unchangedConditions } from '../fencing.ts';
import { publishEvents } from '../outbox/publish-events.ts';
import type { JobRow } from '../row/job-row.ts';

export type EraseResult =
  | { readonly kind: 'missing' }
  | {
      /** `already` means that the row had been erased before, so this call only deleted what remained elsewhere. */
      readonly kind: 'changed' | 'already';
      /** How many inputs and results were deleted from S3. */
      readonly objects: number;
      /** How many objects we were not allowed to delete. The scheduled cleanup function deletes them later. */
      readonly left: number;
      /** How many records of failed attempts and refused writes were deleted. */
      readonly rows: number;
    };

/**
 * Erases the data of a job that has ended: first in its row, then in S3 and in the table `messages`.
 *
 * If a request fails or the process crashes in between, erasing the job again deletes the rest.
 *
 * @param check - gets the job before its first change, and can refuse the erasure by throwing
 * @throws Failure `job-unfinished` if the job must be cancelled first, and the other errors of {@link changeJob}
 */
export async function eraseJob(
  backend: Backend,
  id: JobId,
  { reason }: { readonly reason: string },
  check?: JobCheck,
): Promise<EraseResult> {
  const { kind } = await eraseRow(createEngine(backend), id, reason, check);
  // The S3 keys to delete are derived from the row's fields, so we use a read that throws if the row is malformed.
  // Otherwise a row whose `id` field names another job would make us delete that job's objects.
  const job = await readJobOrThrow(backend.store, id);
  // If the row has no `erasedAt`, it is a new job: the erased job has just expired, and its key was submitted again.
  if (kind === 'missing' || job?.erasedAt === undefined) return { kind: 'missing' };

  const { objects, left } = await deleteObjects(backend.bucket, job);
  const rows = await deleteHistory(backend, id);
  return { kind: kind === 'changed' ? kind : 'already', objects, left, rows };
}

/** Whether a job has objects in S3, or rows in the table `messages`, that {@link eraseJob} would delete. */
export async function hasDataOutsideRow({ bucket, store }: Backend, job: JobRow): Promise<boolean> {
  for (const prefix of listObjectPrefixes(job))
    for await (const _key of bucket.list(prefix)) return true;
  for await (const _row of store.query(tables.messages, { pk: historyKey(job.id) })) return true;
  return false;
}

/** Returns the S3 prefixes of the job's inputs, and of the files that its attempts have uploaded. */
const listObjectPrefixes = (job: JobRow) => [inputPrefix(job), getIncarnationPrefix(job)];

async function eraseRow(
  engine: Engine,
  id: JobId,
  reason: string,
  check: JobCheck | undefined,
): Promise<ChangeResult> {
  const action = { kind: 'erase', reason } as const;
  const { kind, job } = await changeJob(engine, id, action, check);
  if (job === undefined || job.erasedAt !== undefined) return { kind, job };
  // The job is not erased yet, because `changeJob` has had to cancel it first. That happens if a job has failed
  // unexpectedly, and still has unread notifications (messages for `job.waitFor`). Suppose that one of them reports a
  // payment. A consumer needs the job's `cancelled` event to learn that no retry will use the payment, so that it can
  // refund the money.
  //
  // Erasing removes the job's events. So we publish that event, record this in the row, and only then erase the job.
  const { published } = await publishEvents(engine, job);
  if (published === job.lastEvent)
    await tryWrites(engine, [buildUpdate(job, { published }, unchangedConditions(job))]);
  return changeJob(engine, id, action);
}

async function deleteObjects(bucket: Bucket, job: JobRow) {
  const counts = { objects: 0, left: 0 };
  for (const prefix of listObjectPrefixes(job))
    for await (const key of bucket.list(prefix)) {
      const isDeleted = await deleteIfAllowed(bucket, key);
      counts[isDeleted ? 'objects' : 'left'] += 1;
    }
  return counts;
}

/**
 * Returns false if access is denied, because the bucket policy may allow only the cleanup function to delete. That
 * function will find the object by itself, since erasing the row has scheduled the job for cleanup.
 */
async function deleteIfAllowed(bucket: Bucket, key: string): Promise<boolean> {
  try {
    await bucket.delete(key);
    return true;
  } catch (error) {
    if (error instanceof Error && error.name === 'AccessDenied') return false;
    throw error;
  }
}
