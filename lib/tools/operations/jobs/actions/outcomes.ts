// Says how an action on a job has ended. A preview uses the same words if the action would change nothing.

import type { ChangeResult } from '../../../../jobs/client/operator-actions.ts';
import type { NotifyResult } from '../../../../jobs/definition/steps-api.ts';
import { canRunAgain, hasEnded, type JobRow } from '../../../../jobs/row/job-row.ts';
import { adviseOnNewKey } from '../../../../jobs/steps/new-key-advice.ts';
import type { ActionOutcome } from '../../action.ts';
import type { JobSource } from '../../source.ts';
import { say } from '../../text.ts';
import { describeState } from '../state.ts';
import { canSkip } from './skip-wait.ts';

const createOutcome = (kind: ActionOutcome['kind'], message: string): ActionOutcome => ({
  kind,
  message: [message],
});

const missing = createOutcome('refused', 'There is no such job. Look for it in the list of jobs.');

const cancelledChildAdvice =
  'If its parent needs it, wait until its consumers have finished, and retry it with --force. That keeps its saved steps, so if work was undone, as by a refund, also name the first undone step with --from.';

/** @param existing - the job that had the key already */
export function describeSubmission(existing: JobRow | undefined): ActionOutcome {
  if (existing === undefined) return createOutcome('done', 'The job is submitted.');
  const exists = `A job with this key exists, with the status ${existing.status}.`;
  return createOutcome('unchanged', `${exists} ${adviseOnExisting(existing)}`);
}

function adviseOnExisting(job: JobRow): string {
  if (!hasEnded(job)) return 'It continues, and a new key would do all its work a second time.';
  if (!canRunAgain(job)) return `${adviseOnNewKey(job)}.`;
  if (job.status === 'cancelled') return cancelledChildAdvice;
  return `To continue after its saved steps, retry it. ${adviseOnNewKey(job)}.`;
}

export function describeChange(
  action: 'retry' | 'cancel',
  { kind, job }: ChangeResult,
): ActionOutcome {
  if (job === undefined) return missing;
  return action === 'retry' ? describeRetry(kind, job) : describeCancel(kind, job);
}

function describeRetry(kind: ChangeResult['kind'], job: JobRow): ActionOutcome {
  const { status } = job;
  if (kind === 'changed' && status === 'cancelled')
    return createOutcome(
      'refused',
      "Somebody has asked to cancel the job, so a retry by force only completes that cancel. The job ends as cancelled, and doesn't run again.",
    );
  if (kind === 'changed') return createOutcome('done', 'The job runs again.');
  if (kind === 'woken') return createOutcome('done', 'The job no longer waits for its time.');
  if (status === 'succeeded') return createOutcome('refused', 'The job has already succeeded.');
  if (kind === 'finished')
    return createOutcome(
      'refused',
      canRunAgain(job)
        ? `The job is cancelled. ${cancelledChildAdvice}`
        : `Only a failed job that still has its input can be retried. ${adviseOnNewKey(job)}.`,
    );
  if (status === 'waiting') {
    const { predicate } = describeState(job, job.changedAt);
    const message = say`The job ${predicate}. A retry starts only a job that waits for its next attempt or its start time.`;
    return { kind: 'refused', message };
  }
  const running =
    'The job is running. Only a retry by force takes it from its worker, and repeats the work that no step has saved.';
  return createOutcome('unchanged', status === 'running' ? running : 'The job is already queued.');
}

function describeCancel(kind: ChangeResult['kind'], { status }: JobRow): ActionOutcome {
  const force = 'Only a cancel by force stops the job without its worker.';
  if (kind === 'requested') return createOutcome('done', `Its worker is asked to stop. ${force}`);
  if (kind === 'finished') return createOutcome('refused', 'The job has already finished.');
  if (kind === 'already')
    return createOutcome(
      'unchanged',
      status === 'running'
        ? `Its worker was already asked to stop. ${force}`
        : 'The job is already cancelled.',
    );
  return createOutcome('done', 'The job is cancelled.');
}

export function describeNotification(kind: NotifyResult['kind']): ActionOutcome {
  return {
    accepted: createOutcome('done', 'The job has the notification.'),
    duplicate: createOutcome(
      'unchanged',
      'The job already has a notification with this id, whose data stays.',
    ),
    ended: createOutcome('refused', 'The job has already finished.'),
    missing,
  }[kind];
}

export function describeSkip({ kind }: JobSource, job: JobRow | undefined): ActionOutcome {
  if (kind === 'deployment')
    return createOutcome('refused', 'A wait can be skipped only in "lanekeeper dev".');
  if (job === undefined) return missing;
  return canSkip(job)
    ? createOutcome('done', 'The wait is over.')
    : createOutcome('unchanged', 'The job is neither sleeping nor waiting for a notification.');
}
