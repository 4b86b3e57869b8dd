import type { JobRow } from '../row/job-row.ts';

/**
 * Says what to do before a job is submitted again under a new key. Every message that suggests a new key ends with this.
 *
 * The cancel must come before any refund by hand, or the customer is refunded twice:
 * 1. A purchase fails after its charge, and an operator refunds it.
 * 2. The operator cancels the job, so that nobody retries it.
 * 3. A consumer gets the event `cancelled`, finds the saved charge, and refunds it too.
 */
export function adviseOnNewKey({ status, erasedAt, parent }: JobRow): string {
  const warning = 'A new key repeats every step';
  if (status === 'succeeded' || erasedAt !== undefined)
    return `${warning}, including those that this job has done`;
  const first =
    status === 'cancelled' ? 'wait until' : 'cancel this job, wait until it has stopped and';
  const advice = `${warning}. Before you use one, ${first} its consumers have finished, and then undo only the work that they have left`;
  if (parent === undefined) return advice;
  return `${advice}. But this job is a child, and its parent would never hear of the new job. If the parent still needs it, cancel and replace the parent instead`;
}
