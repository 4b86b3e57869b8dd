/*
 * Writes the advice that the CLI and the web console show for a job that has failed, or whose queue is paused.
 *
 * A job saves the outcome of each `job.step` and each wait, which we call its *saved calls*. A retry runs the job's
 * code from the top, but reuses those outcomes instead of repeating the calls.
 */

import { nameError } from '../../../core/stored/error-names.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { findRecord } from '../../../jobs/row/records.ts';
import { listSavedCalls, type SavedCall } from '../../../jobs/steps/forget-steps.ts';
import { isQueuePaused } from '../queues/queues.ts';
import type { Source } from '../source.ts';
import { code, link, listPresent, say, type Text } from '../text.ts';
import { hasUnfinishedList, warnOfUnfinishedJob } from '../unfinished-lists.ts';
import { isOutdated, type KeyState, nameNewerJobs, outdatedWarning } from './debounce.ts';
import { nameFailure } from './phrases.ts';

/** Says how to repair a failed job, with one item for each step or warning. Other jobs get at most a warning. */
export function adviseOnRepair(job: JobRow, keyState?: KeyState): readonly Text[] {
  if (job.erasedAt !== undefined || job.closure === 'erase') return [];
  // A list that a worker is submitting right now is no reason to warn.
  if (job.reason === 'retry' || job.status === 'cancelled')
    return listPresent(warnOfUnfinishedJob(job));
  if (job.status !== 'failed') return [];
  if (isOutdated(job, keyState)) return listPresent(warnOfUnfinishedJob(job), outdatedWarning);
  const hasFailedChildren = nameFailure(job) === 'child-failed';
  return listPresent(
    warnOfUnfinishedJob(job),
    job.parent && warnOfCompensation('the job'),
    ...(hasFailedChildren ? adviceOnChildren : []),
    ...adviseOnRetry(job, hasFailedChildren),
    losesPlaceInGroup(job) &&
      say`A retry moves the job to the end of its group, so it can overwrite the work of ${nameNewerJobs(job)} with older data.`,
  );
}

/** Whether a retry moves a failed job to the end of its group. A job with `groupLock` is still the group's first. */
export const losesPlaceInGroup = (job: JobRow): boolean =>
  job.group !== undefined && !job.groupLock;

/** The warning that an operator must read before a retry of one failed child job, or of many. */
export const warnOfCompensation = (subject: 'the job' | 'a job'): Text =>
  say`If ${subject}'s parent has already compensated for the failure, for example with a refund, cancel the job instead of retrying it. But if one of your consumers refunds cancelled jobs, first make it skip what was already refunded, or the customer may be refunded twice.`;

const adviceOnChildren: readonly Text[] = [
  say`Retry the failed children first, and retry this job once they have succeeded.`,
  say`Don't retry a child if this job's code has already compensated for that child's failure, for example with a refund.`,
  say`If a child was cancelled, but its work is still needed, let your consumers finish any cleanup, and then retry the child with --force.`,
];

function adviseOnRetry(job: JobRow, hasFailedChildren: boolean): readonly Text[] {
  const calls = listSavedCalls(job);
  // `replaysFailure` means that the job failed after its code had caught a step's error, or a wait had timed out.
  // That error or timeout is saved too, so a plain retry would run into it again.
  const failedCall = job.replaysFailure && calls.findLast(({ hasFailed }) => hasFailed);
  if (failedCall) return adviseOnSavedFailure(job, failedCall);
  if (hasFailedChildren)
    return [
      say`A retry skips the saved steps of a job, even if their work was undone. To repeat such work, use --from with the first undone step.`,
    ];
  // The warning of an unfinished list points to another repair, and forbids a cancellation.
  if (hasUnfinishedList(job)) return [];
  const skipping = calls.length > 0 && ' The retry skips the steps that the job has saved.';
  return [
    say`To let the job continue, fix the cause and retry it.${skipping}`,
    say`To give up on the job, cancel it before anybody undoes its work. Otherwise somebody may still retry the job, which would then continue as if nothing had been undone.`,
  ];
}

/**
 * Advises on a job with a saved error or timeout. The operator can retry with --force, which keeps all saved calls, or
 * with --from, which repeats them from a given step. We can't know which is right, so we say when to use each.
 */
function adviseOnSavedFailure(job: JobRow, { kind, name }: SavedCall): readonly Text[] {
  const failure = kind === 'step' && findRecord(job, 'step', name)?.failure;
  const event = failure
    ? say`Before the job failed, its code caught the error ${code(nameError(failure))} of the step ${code(name)}.`
    : say`Before the job failed, its wait ${code(name)} timed out.`;
  return [
    say`${event} That outcome is saved, so a retry would take the same path through your code, and probably fail again. A plain retry is therefore refused.`,
    say`If you have fixed a bug that comes after ${code(name)}, and no work was undone, retry with --force. The job then keeps all its saved steps.`,
    say`If ${code(name)} or an earlier step must run again, retry with --from and the first such step. For example, a charge must run again if it was refunded.`,
    say`Take care with --from, because it also repeats all later steps, even those that have succeeded, so a customer may be charged twice.`,
  ];
}

/** The two warnings that an operator must read before a plain retry of one failed job, or of many. */
export function warnOfRetry(subject: 'the job' | 'a job'): string {
  return `Don't retry ${subject} if its work was undone, for example by a refund. If its failed request may have taken effect, first check whether it did, because the other service may have forgotten the idempotency key.`;
}

/**
 * Returns a warning if the job is queued or waits for a certain time, but its queue is paused. Callers show the warning
 * instead of the usual sentence about when the job will run, which would be wrong.
 */
export async function describePause(source: Source, job: JobRow): Promise<Text | undefined> {
  const waitsForTime = job.reason === 'retry' || job.reason === 'time' || job.reason === 'rate';
  if (job.status !== 'queued' && !waitsForTime) return undefined;
  const queue = source.catalog.queues.find(({ jobs }) => jobs.includes(job.name));
  if (queue === undefined || !(await isQueuePaused(source, queue))) return undefined;
  const { name } = queue;
  return say`The queue ${link(name, { kind: 'queue', name })} is paused, so the job won't run until you resume that queue with ${code('queues resume')}.`;
}
