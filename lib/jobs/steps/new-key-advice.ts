import type { JobRow } from '../row/job-row.ts';

/** The section of the docs that gives the safe order in which to replace a job by one with a new key. */
export const replacementGuide =
  'node_modules/lanekeeper/docs/guides/repair-failed-jobs.md#replace-a-job';

/**
 * Says what to do before a job is submitted again under a new key. Every message that suggests a new key ends with
 * this, or with {@link replacementGuide} if a new key is rarely its remedy.
 *
 * The cancellation must come before any refund by hand, or the customer is refunded twice:
 * 1. A purchase fails after its charge, and an operator refunds it.
 * 2. The operator cancels the job, so that nobody retries it.
 * 3. A consumer gets the event `cancelled`, finds the saved charge, and refunds it too.
 */
export function adviseOnNewKey({ status, erasedAt, parent, supersededBy }: JobRow): string {
  if (supersededBy) return 'The new job runs only if it is the newest of its debounce key';
  const warning = 'A job with a new key repeats every step';
  if (status === 'succeeded' || erasedAt !== undefined)
    return `${warning}, including those that the old job has done`;
  if (parent !== undefined)
    return `${warning}, and the old job's parent would not notice it. If the parent still needs this work, cancel and replace the parent instead. Otherwise, the old job must be cancelled before you submit the new one. Before you cancel or undo anything, read ${replacementGuide}`;
  return `${warning}, such as a charge. Before you submit the new job, ${describePreparation(status)}, and then undo the rest of its work. See ${replacementGuide}`;
}

function describePreparation(status: JobRow['status']): string {
  if (status === 'cancelled') return 'wait for any consumer that cleans up after the cancelled job';
  const wait = status === 'failed' ? '' : ', let it stop';
  return `cancel the old job${wait}, wait for any consumer that cleans up after it`;
}
