/*
 * Finds the *handled* children among the jobs of a bulk retry. A failed child is handled if its parent, or an earlier
 * ancestor, has continued without it, and so may have compensated for it. For example:
 * 1. A child charges a card, and fails before it ships the order.
 * 2. The parent catches the failure, and refunds the customer in a later step.
 * 3. A retry of the child would skip the saved charge, and ship the order unpaid.
 *
 * We can't see what a step does, so a harmless step, such as a report, counts too.
 */

import { forEachConcurrently } from '../../../../core/concurrency.ts';
import type { JobId } from '../../../../core/ids.ts';
import type { Store } from '../../../../core/ports/store.ts';
import { nameStartStep, removeStartSuffix, toStepKey } from '../../../../core/stored/step-keys.ts';
import { readWellFormedJob } from '../../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';
import type { Parent } from '../../../../jobs/row/nested-fields.ts';
import { findRecord, listRecords } from '../../../../jobs/row/records.ts';
import { code, say, type Text } from '../../text.ts';
import { nameJob } from '../phrases.ts';

const concurrency = 10;

/**
 * Returns a clause for each handled child that says why it counts as handled, such as "its parent order o-1 has
 * continued with the step refund". It reads each ancestor once, and nothing for a job without a parent.
 */
export async function findHandledChildren(
  store: Store,
  jobs: readonly JobRow[],
): Promise<ReadonlyMap<JobId, Text>> {
  const reads = new Map<JobId, Promise<JobRow | undefined>>();
  async function readParent({ id, incarnation }: Parent): Promise<JobRow | undefined> {
    const read = reads.get(id) ?? readWellFormedJob(store, id);
    reads.set(id, read);
    const row = await read;
    // If the parent was deleted and its key was used again, the row belongs to another job.
    return row?.incarnation === incarnation ? row : undefined;
  }

  async function explain({ parent }: JobRow, relation: string): Promise<Text | undefined> {
    if (parent === undefined) return undefined;
    const row = await readParent(parent);
    if (row === undefined)
      return say`its ${relation} ${code(parent.id)} is deleted or unreadable, so its steps are unknown`;
    const progress = describeProgress(row, parent.step);
    if (progress !== undefined) return say`its ${relation} ${nameJob(row)} ${progress}`;
    // The parent may have passed the failure on to its own parent, by failing too or in its output.
    return explain(row, 'ancestor');
  }

  const handled = new Map<JobId, Text>();
  // A child that is waiting for its next attempt will run anyway, so retrying it changes only the time.
  const failed = jobs.filter(({ status }) => status === 'failed');
  await forEachConcurrently(failed, concurrency, async (job) => {
    const why = await explain(job, 'parent');
    if (why !== undefined) handled.set(job.id, why);
  });
  return handled;
}

/**
 * Says how a parent has continued after one `job.call` or `job.all`, or returns `undefined` if it hasn't. Such a call
 * saves a start step, then a wait, and then a step with its result. The last two have the name of the call.
 */
function describeProgress(parent: JobRow, stepKey: string): Text | undefined {
  if (parent.erasedAt !== undefined) return say`is erased, so its steps are unknown`;
  if (parent.status === 'cancelled') return say`is cancelled`;
  const ownSteps = listRecords(parent, 'step').filter(([name]) =>
    [name, removeStartSuffix(name)].some((call) => toStepKey(call) === stepKey),
  );
  const start = ownSteps.find(([name]) => toStepKey(name) !== stepKey);
  const laterStep = start && findLaterStep(parent, stepKey, start[1].rank);
  if (laterStep !== undefined) return say`has continued with the step ${code(laterStep)}`;
  // A caught error is saved before the next step begins. That step may be a refund that is running, or that has failed.
  if (ownSteps.some(([, { failure }]) => failure !== undefined)) return say`has caught the failure`;
  // A parent can also compensate without a step, in the writes of `job.complete`.
  if (parent.completedWithWrites) return say`has completed with writes`;
  const hasResult = ownSteps.some(([name]) => toStepKey(name) === stepKey);
  if (parent.status === 'succeeded' && !hasResult) return say`has succeeded without it`;
  // With `allowFailures`, the next step may be a refund that is running, or that has failed after doing its work.
  if (parent.status !== 'succeeded' && hasResult) return say`has continued without it`;
  return undefined;
}

/**
 * Returns the first step that the parent has saved since it stopped waiting for these children. That happens when the
 * children have ended, but also when a sleep or a notification wins a `Promise.race` against them.
 */
function findLaterStep(parent: JobRow, stepKey: string, startRank: number): string | undefined {
  const endRanks = listRecords(parent, 'wait').flatMap(([, { rank, children }]) => {
    const isForOtherChildren = children !== undefined && children !== stepKey;
    return rank !== undefined && rank > startRank && !isForOtherChildren ? [rank] : [];
  });
  const endRank = Math.min(...endRanks);
  // The step that saves the result of a `job.call` or `job.all` does no work of its own.
  const isResult = (name: string) => findRecord(parent, 'step', nameStartStep(name)) !== undefined;
  const later = listRecords(parent, 'step').find(
    ([name, { rank }]) => rank > endRank && !isResult(name),
  );
  return later && removeStartSuffix(later[0]);
}
