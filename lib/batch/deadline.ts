/*
 * Plans when run-batch.ts must stop a batch, so that it can respond before Lambda's timeout. Without a response, Lambda
 * would repeat the whole batch. The *margin* is the time that we reserve for this at the end of an invocation.
 */

import type { Context } from 'aws-lambda';
import { fatal } from '../core/failures/failure.ts';
import { getRemainingTime } from '../core/invocation/handler-context.ts';
import type { Clock } from '../core/ports/clock.ts';
import { chooseMargin, marginLeavesTimeRule } from '../core/resources/queue-limits.ts';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
import {
  addDuration,
  type Duration,
  type Instant,
  min,
  multiply,
  subtractDuration,
} from '../core/time.ts';

/** The times of the three steps in which a batch ends. */
export interface Deadline {
  /** The margin begins. We stop starting messages, and fire the abort signal of the running ones. */
  readonly abortAt: Instant;
  /** The *grace period*, in which handlers can react to the signal, ends. Those that still run have timed out. */
  readonly timeOutAt: Instant;
  /** The response is returned, even if lanekeeper's own requests are not finished. */
  readonly respondAt: Instant;
}

/** Returns the deadline of an invocation, or `undefined` if its context has no time limit, as in some tests. */
export function findDeadline(
  clock: Clock,
  givenMargin: Duration | undefined,
  lambdaContext: Context,
): Deadline | undefined {
  const now = clock.now();
  const remaining = getRemainingTime(lambdaContext);
  if (remaining === undefined) return undefined;
  const margin = givenMargin ?? chooseMargin(remaining);
  const rule = marginLeavesTimeRule(margin, remaining);
  const advice = "In a test, let the context's getRemainingTimeInMillis return more";
  if (!rule.holds) throw fatal('margin-too-long', `${rule.message}. ${advice}`);
  return planDeadline(addDuration(now, remaining), margin);
}

/** Divides the margin: up to half of it is the grace period, and the last quarter is kept for the response. */
export function planDeadline(invocationEnd: Instant, margin: Duration): Deadline {
  const abortAt = subtractDuration(invocationEnd, margin);
  return {
    abortAt,
    timeOutAt: addDuration(abortAt, min(durations.gracePeriod, multiply(margin, 0.5))),
    respondAt: subtractDuration(invocationEnd, multiply(margin, 0.25)),
  };
}
