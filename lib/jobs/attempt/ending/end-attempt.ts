import { type CompleteAnswer, isAnswer, type RetryLaterAnswer } from '../../../batch/answers.ts';
import { isTimeoutAnOutage, type RetryPolicy } from '../../../batch/retries/retry-policy.ts';
import { assertNever } from '../../../core/assert-never.ts';
import { classifyError } from '../../../core/failures/classify-error.ts';
import { findOwnFailure } from '../../../core/failures/classify-own-error.ts';
import { type Failure, fatal, isFailure, transient } from '../../../core/failures/failure.ts';
import {
  explainSharedTime,
  findHandBackReason,
  hasTimeLeft,
  type RunResult,
} from '../../../core/invocation/handler-context.ts';
import type { ObjectInfo } from '../../../core/ports/bucket.ts';
import { commitWithRetry } from '../../../core/ports/commit.ts';
import type { Write } from '../../../core/ports/store.ts';
import { elapsed } from '../../../core/time.ts';
import { countJsonBytes, type Json } from '../../../core/values/json.ts';
import { checkValue } from '../../../core/values/values.ts';
import { findUnpromoted, notPromotedFailure } from '../../candidates.ts';
import { commitWithSubmissions } from '../../client/commit-submissions.ts';
import { jobLimits, jobSizes } from '../../constants.ts';
import { interpretCommit, type Superseded, type WriteResult } from '../../fencing.ts';
import type { JobLimit, JobRow, RunningJob } from '../../row/job-row.ts';
import { fitsInEvent } from '../../row/job-writes.ts';
import { findRecord } from '../../steps/records.ts';
import type { WaitingEnding } from '../../steps/waits/waits.ts';
import { describeRefusal, type PreparedWrite } from '../../tables/prepare-writes.ts';
import type { AttemptAction, AttemptState } from '../attempt.ts';
import { buildEnding, findFirstTimeout, isTimeout } from './ending-write.ts';
import { chooseRetryDelay } from './retry-delay.ts';
import { listSavedValues, type PreparedEnd } from './user-writes.ts';

/** How an attempt ends. Except for `retry`, the kind is the job's new status. */
export type Ending =
  | {
      readonly kind: 'succeeded';
      readonly data: Json | undefined;
      readonly result?: ObjectInfo | undefined;
      /** The user's own writes, which are committed together with the job. */
      readonly writes: readonly PreparedWrite[];
    }
  | { readonly kind: 'failed'; readonly failure: Failure }
  | { readonly kind: 'cancelled' }
  | RetryEnding
  | WaitingEnding;

/** The job waits for a moment, and runs again. */
export interface RetryEnding {
  readonly kind: 'retry';
  /**
   * - `failure`: `run` threw an error or ran too long. It counts towards `retry.maxAttempts`.
   * - `interruption`: `run` stopped after its abort signal. It counts towards the limit of interruptions.
   * - `late-start`: `run` ran out of time because other jobs, or its own finished steps, had used up the invocation.
   * - `hand-back`: the worker had to stop `run`, for example because it shuts down.
   * - `request`: `run` returned `retryLater(…)`, a notification arrived just before the job began to wait, or the
   *   job has to join a `limit` first.
   * - `outage`: AWS or another system is down, or `run` has been timing out for less than an hour.
   */
  readonly cause: 'failure' | 'interruption' | 'late-start' | 'hand-back' | 'request' | 'outage';
  readonly failure: Failure;
  /** Steps that have run out of time too often. The next attempt throws `failure` for them. */
  readonly givenUpSteps?: readonly string[];
  /** The limit that a deployment has added since the job was submitted. */
  readonly limit?: JobLimit | undefined;
}

/** Decides how an attempt ends from what the job's `run` function returned or threw. */
export function decideEnding(
  run: RunResult<PreparedEnd | RetryEnding>,
  attempt: AttemptState,
  retry: RetryPolicy,
): Ending {
  const reason = findHandBackReason(attempt.context) ?? attempt.lease?.expiry;
  if (reason !== undefined && (run.kind === 'threw' || run.kind === 'timed-out'))
    return { kind: 'retry', cause: 'hand-back', failure: reason };
  switch (run.kind) {
    case 'returned':
      return run.value.kind === 'returned' ? decideByAnswer(run.value, attempt) : run.value;
    case 'threw':
      return decideByError(run.error, attempt, retry);
    case 'timed-out':
      return decideAfterTimeout(attempt, retry);
    default:
      return assertNever(run);
  }
}

function decideAfterTimeout(attempt: AttemptState, retry: RetryPolicy): Ending {
  const { job, context } = attempt;
  const failure = jobTimeoutFailure(attempt);
  if (context.isLateStart) return { kind: 'retry', cause: 'late-start', failure };
  return mayBeOutage(attempt, retry)
    ? { kind: 'retry', cause: 'outage', failure }
    : giveUpSteps(decideAfterFailure(failure, job, retry), attempt);
}

function mayBeOutage({ job, context, backend }: AttemptState, retry: RetryPolicy): boolean {
  const now = backend.clock.now();
  return isTimeoutAnOutage(elapsed(findFirstTimeout(job) ?? now, now), retry, context);
}

/**
 * If the job would fail for lack of time while steps are running, only those steps fail. The job's code can then catch
 * their error and clean up.
 *
 * This attempt has no time left for that, so the job gets one more.
 */
function giveUpSteps(ending: Ending, { job, unfinishedSteps }: AttemptState): Ending {
  if (ending.kind !== 'failed' || unfinishedSteps.size === 0) return ending;
  const givenUpSteps = [...(job.givenUp?.steps ?? []), ...unfinishedSteps];
  return { kind: 'retry', cause: 'failure', failure: ending.failure, givenUpSteps };
}

function decideByAnswer(
  { answer, writes = [] }: Extract<PreparedEnd, { kind: 'returned' }>,
  attempt: AttemptState,
): Ending {
  if (isAnswer<RetryLaterAnswer>(answer, ['retry-later']))
    return { kind: 'retry', cause: 'request', failure: retryLaterFailure(answer) };
  const isCompletion = isAnswer<CompleteAnswer<unknown>>(answer, ['complete']);
  return decideCompletion(isCompletion ? answer : { output: answer }, writes, attempt);
}

function decideByError(error: unknown, attempt: AttemptState, retry: RetryPolicy): Ending {
  const { kind, failure } = classifyError(error, retry.classify);
  const { signal, isLateStart } = attempt.context;
  if (failure.action === 'give-up') return { kind: 'failed', failure };
  if (isStepPutOff(failure, attempt) || (signal.aborted && isLateStart))
    return { kind: 'retry', cause: 'late-start', failure };
  // A `retry-uncounted` error, such as `attempt-closed`, also means that `run` had to stop.
  if (signal.aborted || failure.action === 'retry-uncounted') {
    const reason = isFailure(signal.reason) ? signal.reason : failure;
    return giveUpSteps(decideAfterInterruption(reason, attempt, retry), attempt);
  }
  if (kind === 'outage' && !hasWaitedTooLong(attempt, failure, retry))
    return { kind: 'retry', cause: 'outage', failure };
  return decideAfterFailure(failure, attempt.job, retry);
}

/** Whether the time is not up, but too little is left for the next step. Nothing was interrupted then. */
function isStepPutOff({ code, action }: Failure, { context }: AttemptState): boolean {
  return code === 'deadline' && action === 'retry-uncounted' && hasTimeLeft(context);
}

/** Returns the failure of an unfinished step if no retry is left for it. {@link giveUpSteps} handles a lack of time. */
export function findFinalFailure(
  error: unknown,
  attempt: AttemptState,
  retry: RetryPolicy,
): Failure | undefined {
  const ending = decideByError(error, attempt, retry);
  return ending.kind === 'failed' ? ending.failure : undefined;
}

/** If lanekeeper's own requests fail, a job waits without a limit. In any other outage, it waits for `retry.maxUnavailable`. */
function hasWaitedTooLong(
  { job, backend }: AttemptState,
  failure: Failure,
  retry: RetryPolicy,
): boolean {
  const now = backend.clock.now();
  return (
    failure.action === 'wait' && elapsed(job.unavailableSince ?? now, now) >= retry.maxUnavailable
  );
}

type Completion = Pick<CompleteAnswer<unknown>, 'output' | 'file' | 'writes'>;

/** Checks what the job succeeds with. Its `file` must come from `job.writeFile`. A mistake fails the job. */
function decideCompletion(
  completion: Completion,
  writes: readonly PreparedWrite[],
  attempt: AttemptState,
): Ending {
  const { output, file } = completion;
  const object = file && attempt.findObject(file.key);
  if (file !== undefined && !object)
    return failPermanently(
      'file-of-another-attempt',
      `job.complete({ file }) needs a file that job.writeFile(…) returned in this attempt or in a saved step, got ${file?.key ?? file}`,
    );
  const json = copyOutput(output);
  if (isFailure(json)) return { kind: 'failed', failure: json };
  if (!fitsInEvent(json))
    return failPermanently(
      'event-too-large',
      `a job's output may have at most ${jobSizes.event} bytes of JSON, got ${countJsonBytes(json)}: write it to a file with job.writeFile(…)`,
    );
  const failure = findLostFile({ ...completion, output: json }, attempt);
  if (failure !== undefined) return { kind: 'failed', failure };
  return { kind: 'succeeded', data: json, result: object, writes };
}

/** Returns a failure if a completion names a candidate other than the one that it promotes. */
function findLostFile(
  { output, file, writes }: Completion,
  attempt: AttemptState,
): Failure | undefined {
  const { job, linkedFiles } = attempt;
  const isPromoted = file && ((key: string) => attempt.findKeyAtStart(key) === file.key);
  const inOutput = findUnpromoted(job, output, isPromoted);
  if (inOutput) return notPromotedFailure("the job's output", inOutput);
  const inWrites = findUnpromoted(job, listSavedValues(writes), isPromoted);
  if (inWrites) return notPromotedFailure('a write of job.complete', inWrites);
  const inFile = file && linkedFiles.get(file.key);
  return inFile ? notPromotedFailure("the text of the job's file", inFile) : undefined;
}

/** Returns a copy of the output, which the job's code can no longer change, or the reason why it can't be stored. */
function copyOutput(output: unknown): Json | undefined | Failure {
  if (output === undefined) return undefined;
  const origin = { code: 'output-not-json', subject: "the job's output", name: 'output' };
  try {
    return JSON.parse(JSON.stringify(checkValue(output, origin))) as Json;
  } catch (error) {
    return error as Failure;
  }
}

/** Chooses the ending after a failure: `retry`, or `failed` once `retry.maxAttempts` is reached. */
function decideAfterFailure(failure: Failure, job: RunningJob, retry: RetryPolicy): Ending {
  return job.failures + 1 < retry.maxAttempts
    ? { kind: 'retry', cause: 'failure', failure }
    : { kind: 'failed', failure };
}

/** Chooses the ending after an interruption: `retry`, or `failed` once their limit is reached. */
function decideAfterInterruption(
  reason: Failure,
  attempt: AttemptState,
  retry: RetryPolicy,
): Ending {
  const interruptions = attempt.job.interruptions + 1;
  if (interruptions < jobLimits.interruptions)
    return { kind: 'retry', cause: 'interruption', failure: reason };
  // With a short timeout, a partner that hangs uses up the interruptions within minutes.
  if (isTimeout(reason) && mayBeOutage(attempt, retry))
    return { kind: 'retry', cause: 'outage', failure: reason };
  return failPermanently(
    'interrupted-too-often',
    `the job was interrupted ${interruptions} times (limit: ${jobLimits.interruptions}). The last reason was: ${reason.message}`,
  );
}

function failPermanently(code: string, message: string): Ending {
  return { kind: 'failed', failure: fatal(code, message) };
}

function retryLaterFailure({ reason, after }: RetryLaterAnswer): Failure {
  return transient('retry-requested', reason ?? 'the job requested a later attempt', {
    retryAfter: after,
  });
}

function jobTimeoutFailure({ job, context }: AttemptState): Failure {
  return transient(
    'timed-out',
    `job ${job.id} was still running when its time was up: raise its timeout, or cut the work into steps${explainSharedTime(context)}`,
  );
}

type EndResult =
  /** The ending is saved. After a cancel request or a notification it may differ from the one that was decided. */
  | { readonly kind: 'ended'; readonly job: JobRow; readonly ending: Ending }
  | Superseded
  /** DynamoDB did not respond, or refused every try. If the job is still running when its lease ends, that counts as a crash. */
  | { readonly kind: 'unconfirmed' };

/** How often an ending is tried, because an operator can change the row before each try. */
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
      const failure = userWriteFailure(ending, result.index);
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

/** Saves the ending, and tries again with the new version of the row if an operator has changed it. */
async function commitEnding(
  attempt: AttemptState,
  intended: Ending,
  retry: RetryPolicy,
): Promise<EndingCommit> {
  const { backend, context } = attempt;
  const userWrites = intended.kind === 'succeeded' ? intended.writes.map(({ write }) => write) : [];
  // The attempt allows no AWS calls once `run` has ended. `invocationScope` allows them until the invocation ends.
  const send = (all: readonly Write[]) => commitWithRetry(backend, all, context.invocationScope);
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
      // Each repeat gets a new time. Otherwise a job that ends after an outage would be overdue from the start.
      const transition = build();
      job = transition.job;
      return commitWithSubmissions([...transition.writes, ...userWrites], send);
    });
    // After a transaction, DynamoDB returns no row.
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

/** A job must not wait for a notification that it has, so it runs again if one arrived that `run` hasn't seen. */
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

function userWriteFailure(ending: Ending, index: number): Failure {
  const refused = ending.kind === 'succeeded' ? ending.writes[index] : undefined;
  const { message, facts } = describeRefusal('job.complete', refused);
  return transient('condition-failed', message, { facts });
}

/** Returns the step whose error or timeout ends the attempt. */
function findFailingStep({ job, unfinishedSteps, failedStep }: AttemptState): string | undefined {
  const [name = failedStep] = unfinishedSteps;
  return name === undefined || findRecord(job, 'step', name) ? undefined : name;
}
