import type { TraceContext } from '../cloud-event.ts';
import type { Observer, TracedWork } from '../ports/backend.ts';
import { isPromise } from '../values/json.ts';
import type { TelemetryEvent } from './telemetry-event.ts';

/**
 * Runs work inside the observer's instrumentation, such as a span, and returns the result of the work.
 *
 * The work runs exactly once, even if the instrumentation throws, never calls it, or calls it twice.
 */
export function instrument<T>(
  observe: Observer,
  describeWork: () => TracedWork,
  run: (trace?: TraceContext) => Promise<T>,
): Promise<T> {
  let result: Promise<T> | undefined;
  const runOnce = (trace?: TraceContext): Promise<T> => {
    result ??= run(trace);
    return result;
  };
  callSafely(() => observe.instrument?.(describeWork(), runOnce));
  return runOnce();
}

/** Wraps an observer, so that neither its errors nor its rejected promises can change the outcome of a message. */
export function ignoreObserverErrors(observe: Observer): Observer {
  const emit = (event: TelemetryEvent): void => callSafely(() => observe(event));
  return Object.assign(emit, { instrument: observe.instrument });
}

function callSafely(callObserver: () => unknown): void {
  try {
    const result = callObserver();
    if (isPromise(result)) result.catch(() => {});
  } catch {
    // The error can't be reported, because reporting is what failed.
  }
}
