import type { RetryPolicy } from '../../batch/retries/retry-policy.ts';
import { assertNever } from '../../core/assert-never.ts';
import { findOwnFailure } from '../../core/failures/classify-own-error.ts';
import { transient } from '../../core/failures/failure.ts';
import { commitWithRetry } from '../../core/ports/commit.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import type { AttemptAction, AttemptState } from '../attempt/attempt.ts';
import { decideAfterFailure, decideByError } from '../attempt/decide-ending.ts';
import type { Ending } from '../attempt/ending.ts';
import { interpretCommit, type Superseded, type WriteResult } from '../fencing.ts';
import type { JobRow, RunningJob } from '../row/job-row.ts';
import { findRecord } from '../row/records.ts';
import { commitWithSubmissions } from '../submit/commit-submissions.ts';
import { explainRefusal } from '../submit/prepare-writes.ts';
import { buildEnding } from './ending-write.ts';
import { chooseRetryDelay } from './retry-delay.ts';

type EndResult =
  /** The ending is saved. After a cancel request or a notification it may differ from the one that was decided. */
  | { readonly kind: 'ended'; readonly job: JobRow; readonly ending: Ending }
  | Superseded
  /**
   * DynamoDB did not respond, or refused every try. If the job is still running when its lease ends, that counts as a
   * crash.
   */
  | { readonly kind: 'unconfirmed' };

/** How often an ending is tried, because a cancel request or a notification can change the row before each try. */
const maxTries = 4;

/**
 * Ends an attempt with one write: the job's new state, its result and its event.
 *
 * If one of the user's own `writes` is refused or invalid, the attempt ends as a failure that says why.
 */
export async function endAttempt(
  attempt: AttemptState,
  ending: Ending,
  retry: RetryPolicy,
): Promise<EndResult> {
  let commit: EndingCommit;
  try {
    commit = await commitEnding(attempt, ending, retry);
  } catch (error) {
    // Only a success carries the user's own `writes`. They may be invalid, or name a table that isn't deployed.
    const failure = findOwnFailure(error);
    if (failure === undefined || ending.kind !== 'succeeded') throw error;
    return endAttempt(attempt, decideByError(failure, attempt, retry), retry);
  }
  const { result } = commit;
  switch (result.kind) {
    case 'committed':
      return { kind: 'ended', job: result.job, ending: commit.ending };
    case 'user-write-refused': {
      const refused = ending.kind === 'succeeded' ? ending.writes[result.index] : undefined;
      const failure = explainRefusal('job.complete', refused, result.row);
      return endAttempt(attempt, decideAfterFailure(failure, attempt.job, retry), retry);
    }
    case 'superseded':
      attempt.onSuperseded(result, actionNames[commit.ending.kind]);
      return result;
    case 'row-changed':
    case 'newer-schema':
    case 'unconfirmed':
      return { kind: 'unconfirmed' };
    default:
      return assertNever(result);
  }
}

/**
 * Saves the ending, and tries again with the new version of the row if a cancel request or a notification has changed
 * it.
 */
async function commitEnding(
  attempt: AttemptState,
  intended: Ending,
  retry: RetryPolicy,
): Promise<EndingCommit> {
  const { backend, context } = attempt;
  const userWrites = intended.kind === 'succeeded' ? intended.writes.map(({ write }) => write) : [];
  // The attempt allows no AWS calls once `run` has ended. `invocationScope` allows them until the invocation ends.
  const send = (all: readonly StoreWrite[]) =>
    commitWithRetry(backend, all, context.invocationScope);
  for (let tries = 1; ; tries++) {
    const ending = applyCancelRequest(attempt.job, applyNewNotification(attempt.job, intended));
    const build = () =>
      buildEnding(attempt.job, ending, {
        now: backend.clock.now(),
        trace: context.trace,
        mayLeaveOrphans: attempt.mayLeaveOrphans(ending),
        step: findFailingStep(attempt),
        chooseDelay: (next) => chooseRetryDelay(backend, retry, attempt.job, next),
      });
    let job: JobRow = attempt.job;
    const commit = await attempt.saveWork(() => {
      // During an outage, `saveWork` calls this again and again. The write gets the current time in each call, or its
      // event would be overdue as soon as it is saved.
      const transition = build();
      job = transition.job;
      return commitWithSubmissions(backend.store, [...transition.writes, ...userWrites], send);
    });
    // A single write returns the new row, but a transaction doesn't. We then take the row that `buildEnding` has
    // computed.
    if (commit.kind === 'committed' && commit.row === undefined)
      return { ending, result: { kind: 'committed', job } };
    const result = interpretCommit(attempt.job, job.status, commit);
    if (result.kind !== 'row-changed' || tries === maxTries) return { ending, result };
    attempt.onNewRow(result.job);
  }
}

/** The ending that was written, and the result of that write. */
interface EndingCommit {
  readonly ending: Ending;
  readonly result: WriteResult;
}

/**
 * A job must not wait for a notification that has already arrived, so it runs again if there is one that `run` hasn't
 * seen.
 */
export function applyNewNotification(job: RunningJob, ending: Ending): Ending {
  if (ending.kind !== 'waiting' || ending.receivedBytes === job.receivedBytes) return ending;
  const failure = transient('notified', 'a notification arrived while the job began to wait');
  return { kind: 'retry', cause: 'request', failure };
}

/** After a cancel request, finished work is kept, and every other ending cancels the job. */
export function applyCancelRequest(job: RunningJob, ending: Ending): Ending {
  return job.cancelRequestedAt !== undefined && ending.kind !== 'succeeded'
    ? { kind: 'cancelled' }
    : ending;
}

const actionNames: Readonly<Record<Ending['kind'], AttemptAction>> = {
  succeeded: 'complete',
  failed: 'fail',
  cancelled: 'cancel',
  retry: 'retry',
  waiting: 'wait',
};

/** Returns the first unfinished step, or else the one that has failed, unless its outcome is already saved. */
function findFailingStep({ job, unfinishedSteps, failedStep }: AttemptState): string | undefined {
  const [name = failedStep] = unfinishedSteps;
  return name === undefined || findRecord(job, 'step', name) ? undefined : name;
}
