import type { Context } from 'aws-lambda';
import { classifyError } from '../../core/failures/classify-error.ts';
import { isNearDeadline } from '../../core/invocation/handler-context.ts';
import type { InvocationScope } from '../../core/invocation/invocation-scope.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { durations } from '../../core/resources/resources.ts';
import { add, elapsed, type Instant } from '../../core/time.ts';
import type { Engine } from '../engine.ts';

/** One invocation of the function for schedules. */
export interface ScheduleRun {
  readonly backend: Backend;
  readonly engine: Engine;
  readonly lambdaContext: Context;
  readonly scope: InvocationScope;
  /** The run handles all that is due up to this time. */
  readonly until: Instant;
}

/** Waits until a time has come. Returns false at once if the invocation would have no time left for a request then. */
export async function waitUntil(run: ScheduleRun, time: Instant): Promise<boolean> {
  const { clock } = run.backend;
  const timeNeeded = add(elapsed(clock.now(), time), durations.margin);
  if (isNearDeadline(run.lambdaContext, timeNeeded)) return false;
  // Node's timers can fire a millisecond early.
  while (clock.now() < time) await clock.sleep(elapsed(clock.now(), time));
  return true;
}

/** @param subject - the schedule, line or index that the next run has to try again */
export function reportFailure(
  backend: Pick<Backend, 'observe' | 'clock'>,
  subject: string,
  error: unknown,
): void {
  const { failure } = classifyError(error, undefined);
  // A run that resumes after its timeout may not write, which is no fault of the job or schedule.
  if (failure.code === 'invocation-over') return;
  backend.observe({ kind: 'timer-failed', at: backend.clock.now(), subject, failure });
}
