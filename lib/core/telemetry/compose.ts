import type { Instrument, Observer } from '../ports/backend.ts';
import { isPromise } from '../values/json.ts';

/**
 * Combines several observers into one. Each receives every event, even if another one throws.
 *
 * Earlier observers wrap later ones. Put `tracingObserver()` first, so that log lines get its trace ids.
 *
 * @example
 * const log = new Logger();
 * const metrics = new Metrics();
 * const observe = combineObservers(tracingObserver(), logObserver(log), metricsObserver(metrics));
 * export const handler = createHandler(exportJob, onAws({ observe }));
 */
export function combineObservers(...observers: readonly Observer[]): Observer {
  const observeAll: Observer = (event) => {
    const errors: unknown[] = [];
    for (const observe of observers) {
      try {
        const result: unknown = observe(event);
        // An unhandled rejection would end the process.
        if (isPromise(result)) result.catch(() => {});
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  };
  const instruments = observers.flatMap((observer) => observer.instrument ?? []);
  return Object.assign(observeAll, { instrument: instruments.reduceRight(nest, undefined) });
}

/** Runs `inner` inside `outer`. The work gets the innermost trace context. */
function nest(inner: Instrument | undefined, outer: Instrument): Instrument {
  if (inner === undefined) return outer;
  return (work, run) =>
    outer(work, (outerTrace) => {
      const tracedWork = outerTrace === undefined ? work : { ...work, trace: outerTrace };
      return inner(tracedWork, (innerTrace) => run(innerTrace ?? outerTrace));
    });
}
