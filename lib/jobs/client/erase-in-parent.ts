/*
 * A parent's `job.call` saves the output of its child as a step. Erasing the child removes that copy too.
 *
 * Nothing else of a child reaches the parent's row: `job.all` saves only counts, and the error `child-failed` has the
 * code of the child's error, but not its message.
 */

import { erasedUpload, recordField, toStepKey } from '../../core/stored/step-keys.ts';
import { type Engine, updateJob } from '../engine/engine.ts';
import { buildUpdate, type Transition } from '../engine/job-writes.ts';
import { unchangedConditions } from '../fencing.ts';
import type { JobRow } from '../row/job-row.ts';
import type { Parent } from '../row/nested-fields.ts';
import { findRecord, listRecords } from '../row/records.ts';

/** The values that a `job.all` with one child can save. Nothing else in the row tells that step from a `job.call`. */
const countsOfOneChild: readonly string[] = [
  '{"succeeded":1,"failed":0}',
  '{"succeeded":0,"failed":1}',
];

/** Removes a child's output from its parent's step. The caller must have checked that the parent never runs again. */
export async function eraseOutputInParent(engine: Engine, child: JobRow): Promise<void> {
  const { parent, status } = child;
  if (parent === undefined || status !== 'succeeded') return;
  await updateJob(engine, parent.id, (job) => {
    const transition = job && buildRemoval(job, parent);
    return transition ? { result: undefined, transition } : { result: undefined };
  });
}

/** The write changes neither the parent's version nor its `changedAt`, so its retention doesn't start again. */
function buildRemoval(job: JobRow, { incarnation, step }: Parent): Transition | undefined {
  if (job.incarnation !== incarnation || findRecord(job, 'children', step)?.count !== 1)
    return undefined;
  const saved = listRecords(job, 'step').find(([name]) => toStepKey(name) === step);
  if (saved === undefined) return undefined;
  const [name, { json, ...record }] = saved;
  // A large output is in S3 instead of `json`. The sweeper deletes it anyway, because the parent never runs again.
  if (json === undefined || countsOfOneChild.includes(json)) return undefined;
  const fields = { [recordField('step', name)]: { ...record, uploadedBy: erasedUpload } };
  const write = buildUpdate(job, fields, unchangedConditions(job));
  return { job: { ...job, ...fields }, writes: [write] };
}
