/*
 * When an error or a timeout costs one of `retry.maxAttempts`. The first row that applies decides.
 *
 * | The run has ended because                      | Message      | Job          |
 * |------------------------------------------------|--------------|--------------|
 * | its worker shuts down or has lost the work     | interruption | interruption |
 * | of a permanent error                           | give-up      | give-up      |
 * | a request of our own has met an outage         | outage       | outage       |
 * | we have stopped it (`retry-uncounted`)         | interruption | n/a          |
 * | its time is up, after progress                 | n/a          | interruption |
 * | its time is up, after a late start             | interruption | interruption |
 * | its time is up, and our own requests were slow | outage       | outage       |
 * | its time is up                                 | failure      | failure      |
 * | a system is down, within `maxUnavailable`      | outage       | outage       |
 * | of any other error                             | failure      | failure      |
 *
 * - `failure` costs an attempt.
 * - `interruption` costs none, and the work runs again at once.
 * - `outage` costs none. The work backs off, and fires an alarm if that goes on.
 * - `give-up` ends the work, whatever attempts it has left.
 * - With `n/a`, the later rows decide.
 *
 * We *stop* a run, for example, if no time is left to call `handleBatch`. A system is *down* if it answers 503, for
 * example, or drops the connection. `maxUnavailable` is 24 hours by default.
 *
 * The *time is up* once the signal has fired, even if the code then throws another error, as libraries do at a signal.
 * For a job, it is also up if the next step would probably not fit into the time that is left.
 * A job has made *progress* if this attempt has saved a step, started children or slept. A start is *late* if other
 * messages had used a tenth of the invocation's time, or if the message shares a call of `handleBatch`.
 *
 * Three measures find that *our own requests were slow*. Each marks the context's `ownRequests`:
 *
 * - `OwnRequests.measure` is for the few requests around the code, such as the claim or the read of the inbox. They
 *   were slow if one is under way at the deadline, or if together they took 5 seconds or half of the time.
 * - `AttemptState.watchRead` is for a job's many reads of saved steps and of children. They were slow if three of them
 *   took a second each.
 * - `JobCode.waitsForOwnRequest` is for saving and loading steps, and starting children. They were slow if the job is
 *   waiting for nothing else at the deadline.
 *
 * The last two can't add up time like the first, since a healthy job may need any number of these requests.
 * `job.writeFile` sets the same mark if an outage breaks off its stream, because the code may learn of that too late.
 *
 * Two kinds of end never get here. `retryLater` costs nothing. A crash leaves no error: it costs a message an attempt
 * (queues/crashes.ts), and a job one of its five crashes (jobs/outbox/crash.ts). A `fifoHandler` counts nothing at all.
 */

import { isBackendOutage } from '../../core/failures/classify-backend-error.ts';
import { classifyError } from '../../core/failures/classify-error.ts';
import type { Failure } from '../../core/failures/failure.ts';
import { isTimeUp, type MessageContext } from '../../core/invocation/handler-context.ts';
import type { Duration } from '../../core/time.ts';
import type { RetryPolicy } from './retry-policy.ts';

/** A run of a message or a job that has not succeeded. */
export interface FailedRun {
  readonly of: 'message' | 'job';
  readonly context: MessageContext;
  readonly retry: RetryPolicy;
  /** Set if the worker shuts down, or has lost the work. */
  readonly interruptReason?: Failure | undefined;
  readonly hasProgressed?: boolean;
  /** How much of `retry.maxUnavailable` earlier runs have used. */
  readonly unavailableFor: Duration;
  /** Creates the failure for a timeout. `thrown` is what the code has made of the signal. */
  explainTimeout(thrown?: Failure): Failure;
}

/** A cell of the table, and the failure to report. */
export interface RetryVerdict {
  readonly kind: 'failure' | 'interruption' | 'outage' | 'give-up';
  readonly failure: Failure;
  readonly isTimeout?: true;
}

/** Goes through the table for a run that has thrown. */
export function judgeError(run: FailedRun, error: unknown): RetryVerdict {
  if (run.interruptReason) return { kind: 'interruption', failure: run.interruptReason };
  const { kind, failure } = classifyError(error, run.retry.classify);
  if (failure.action === 'give-up') return { kind: 'give-up', failure };
  if (isBackendOutage(failure)) return { kind: 'outage', failure };
  const isStopped = failure.action === 'retry-uncounted';
  if (isStopped && run.of === 'message') return { kind: 'interruption', failure };
  const isStepPutOff = isStopped && failure.code === 'deadline';
  if (isTimeUp(run.context) || isStepPutOff) return judgeTimeout(run, failure);
  const mayWait = kind === 'outage' && run.unavailableFor < run.retry.maxUnavailable;
  return { kind: mayWait ? 'outage' : 'failure', failure };
}

/** Goes through the table for a run whose time is up. */
export function judgeTimeout(run: FailedRun, thrown?: Failure): RetryVerdict {
  if (run.interruptReason) return { kind: 'interruption', failure: run.interruptReason };
  const timeout = { failure: run.explainTimeout(thrown), isTimeout: true } as const;
  if (run.hasProgressed || run.context.isLateStart) return { kind: 'interruption', ...timeout };
  // This could recur for ever, for example if loading the saved steps always takes too long. So it needs an alarm.
  if (run.context.ownRequests.haveUsedUpTime) return { kind: 'outage', ...timeout };
  return { kind: 'failure', ...timeout };
}
