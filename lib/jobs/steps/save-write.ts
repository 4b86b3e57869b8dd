import { commitWithRetry, outageError } from '../../core/ports/commit.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { interpretCommit, sameOwnerConditions } from '../fencing.ts';
import type { ChangedFields, RunningJob } from '../row/job-row.ts';
import type { RecordFields } from '../row/records.ts';
import { noFailures } from '../transitions.ts';

/**
 * Builds the write that saves steps or the outcome of a wait. Sending it twice changes nothing.
 *
 * It leaves the version alone, so that it never disturbs an operator's write or the end of the attempt.
 */
export function buildSaveWrite(job: RunningJob, records: RecordFields): StoreWrite {
  return buildUpdate(job, describeSave(records), sameOwnerConditions(job));
}

/** Returns the fields to save. Saving is progress, so the job's counts of failures and crashes are reset too. */
export function describeSave(records: RecordFields): ChangedFields {
  return { ...records, ...noFailures };
}

/**
 * Sends a write, and updates `attempt.job` from the response. It throws if DynamoDB doesn't respond, or if this
 * attempt no longer owns the job. It doesn't throw if the write is refused because of a new notification.
 */
export async function sendSaveWrite(
  attempt: AttemptState,
  write: StoreWrite,
  action: 'step' | 'wait',
): Promise<void> {
  const commit = await attempt.saveWork(async () => {
    await attempt.ensureHeld();
    return commitWithRetry(attempt.backend, [write], attempt);
  }, attempt.context.signal);
  if (commit.kind === 'unconfirmed')
    throw outageError(
      `DynamoDB did not confirm that it saved a ${action} of job ${attempt.job.id}. lanekeeper will retry the job automatically, and the ${action} may then run a second time`,
    );
  const result = interpretCommit(attempt.job, 'running', commit);
  attempt.onResponse(result, action);
  attempt.ensureOpen();
  if (result.kind === 'newer-schema')
    throw outageError(
      `a newer version of lanekeeper changed job ${attempt.job.id}, so this worker can't continue the job. Deploy that version to this worker too`,
    );
}
