import type { JobRow } from '../row/job-row.ts';

/** The section of the docs that gives the safe order in which to replace a job by one with a new key. */
export const replacementGuide =
  "docs/guides/repair-failed-jobs.md#replace-a-job in lanekeeper's repository";

/**
 * Says what to do before a job is submitted again under a new key. Every message that suggests a new key ends with
 * this, or with {@link replacementGuide} if a new key is rarely its remedy.
 *
 * The cancellation must come before any refund by hand, or the customer is refunded twice:
 * 1. A purchase fails after its charge, and an operator refunds it.
 * 2. The operator cancels the job, so that nobody retries it.
 * 3. A consumer gets the event `cancelled`, finds the saved charge, and refunds it too.
 */
export function adviseOnNewKey({ status, erasedAt, parent }: JobRow): string {
  const warning = 'A job with a new key repeats every step';
  if (status === 'succeeded' || erasedAt !== undefined)
    return `${warning}, including those that the old job has done`;
  const sentences = [
    `${warning}, so it can do the old job's work a second time`,
    describePreparation(status),
  ];
  if (parent !== undefined)
    sentences.push(
      'However, the old job is a child, and its parent would not notice the new job. If the parent still needs this work, cancel and replace the parent instead',
    );
  return [...sentences, `See ${replacementGuide}`].join('. ');
}

function describePreparation(status: JobRow['status']): string {
  if (status === 'cancelled')
    return "The old job has been cancelled, so one of your consumers may already be cleaning up after it, for example with a refund. Wait until your consumers have finished, and then undo the rest of the old job's work by hand. Submit the new job last";
  const wait = status === 'failed' ? '' : ' and wait until it has stopped';
  return `If you need a new key, (1) cancel the old job${wait}, so that nobody retries it, (2) wait for any consumer that cleans up after cancelled jobs, (3) then undo the rest of the old job's work by hand, and (4) submit the new job`;
}
