// The parts of a job's follow-up that concern its parent or its children. Each returns false if it must be tried again.

import type { JobId } from '../../core/ids.ts';
import { tables } from '../../core/resources.ts';
import type { Instant } from '../../core/time.ts';
import type { Condition, Write } from '../../ports/store.ts';
import { tryCommit } from '../../queue/commit.ts';
import { type Engine, updateJob } from '../engine.ts';
import type { FollowUpRun } from '../follow-up.ts';
import { hasEnded, isCancelled, type JobRow, type Parent, rowIsAbsent } from '../job-row.ts';
import { buildConfirmation, buildTransition, extendChange } from '../job-writes.ts';
import { decideOperatorAction } from '../operator-actions.ts';
import { findRecord, listAwaitedChildren, recordField } from '../steps/records.ts';
import { type Change, wake } from '../transitions.ts';
import {
  type Batch,
  batchKey,
  countBatches,
  haveAllEnded,
  isComplete,
  outcomeField,
  parseBatch,
  readBatches,
} from './batches.ts';

/** Writes the outcome of an ended child into its batch, and wakes the parent if it was the last one. */
export async function reportToParent(engine: Engine, child: JobRow): Promise<boolean> {
  const { parent } = child;
  if (parent === undefined || !hasEnded(child)) return true;
  const { row } = await tryCommit(engine, [buildReport(child, parent)], engine.scope);
  if (row === undefined) {
    // Either the parent has been deleted with its batches, or this child has ended before its batch became visible.
    const key = batchKey(parent, parent.step, parent.batch);
    const confirmation = buildConfirmation(child, key, rowIsAbsent);
    return (await tryCommit(engine, confirmation, engine.scope)).kind === 'committed';
  }
  if (isComplete(parseBatch(row))) await wakeParent(engine, parent);
  return true;
}

/**
 * Builds the write of a child's outcome into its batch. A success replaces an earlier outcome, and a failure doesn't:
 * 1. A child fails, and one report of that is slow.
 * 2. An operator retries the child. It succeeds, and reports that.
 * 3. The slow report arrives. It is refused, so the success stays.
 */
function buildReport({ status }: JobRow, parent: Parent): Write {
  const field = outcomeField(parent.index);
  const hasSucceeded = status === 'succeeded';
  const when: Condition[] = [{ kind: 'present', guard: 'batch-exists' }];
  if (!hasSucceeded) when.push({ kind: 'absent', field, guard: 'first-outcome' });
  const key = batchKey(parent, parent.step, parent.batch);
  return { table: tables.jobs, key, when, kind: 'update', set: { [field]: hasSucceeded } };
}

/** If the parent isn't waiting yet, nothing is lost: once it is, its own follow-up looks at its batches. */
function wakeParent(engine: Engine, { id, incarnation, step, batch }: Parent): Promise<void> {
  return updateJob(engine, id, async (parent) => {
    const isWaiting =
      parent?.incarnation === incarnation && parent.waitsForChildren?.includes(step);
    if (!isWaiting || !(await haveAllEnded(engine.store, parent, step, batch + 1)))
      return { result: undefined };
    const now = engine.clock.now();
    const transition = buildTransition(parent, wakeAfterChildren(parent, [step], now), now);
    return { result: undefined, transition };
  });
}

/** Returns the change that wakes a parent, if the children of one of the steps that it waits for have all ended. */
export async function decideWakeAfterChildren(
  { store, clock }: Engine,
  parent: JobRow,
): Promise<Change | undefined> {
  const steps: string[] = [];
  for (const step of parent.waitsForChildren ?? [])
    if (await haveAllEnded(store, parent, step)) steps.push(step);
  return steps.length === 0 ? undefined : wakeAfterChildren(parent, steps, clock.now());
}

/** The same write notes which steps are over, so that the parent's next attempt need not find that out again. */
function wakeAfterChildren(parent: JobRow, steps: readonly string[], now: Instant): Change {
  const records = steps.map((step) => [
    recordField('children', step),
    { ...findRecord(parent, 'children', step), endedAt: now },
  ]);
  return extendChange(wake(parent, now), { set: Object.fromEntries(records) });
}

/** Cancels the children of a cancelled job. One that has only failed leaves them running, so that a retry of it can go on. */
export async function cancelChildren(run: FollowUpRun, parent: JobRow): Promise<boolean> {
  if (!isCancelled(parent)) return true;
  let isFinished = true;
  for (const step of listAwaitedChildren(parent)) {
    let batches = 0;
    for await (const { children } of readBatches(run.store, parent, step)) {
      if (!run.hasTimeLeft()) return false;
      // A failed child may have been retried since. Or it may have expired, so it need not be found.
      const cancel = async ({ id, hasSucceeded }: Batch['children'][number]) =>
        hasSucceeded || (await cancelChild(run, id, parent)) || hasSucceeded === false;
      const wereFound = await Promise.all(children.map(cancel));
      isFinished &&= wereFound.every(Boolean);
      batches += 1;
    }
    isFinished &&= batches === countBatches(parent, step);
  }
  return isFinished;
}

/** Returns false if the child is not visible yet. */
function cancelChild(engine: Engine, id: JobId, parent: JobRow): Promise<boolean> {
  const reason = `its parent ${parent.id} was cancelled`;
  return updateJob(engine, id, (child, now) => {
    if (child === undefined) return { result: false };
    if (child.parent?.incarnation !== parent.incarnation) return { result: true };
    const decision = decideOperatorAction({ kind: 'cancel', force: false, reason }, child, now);
    return { ...decision, result: true };
  });
}
