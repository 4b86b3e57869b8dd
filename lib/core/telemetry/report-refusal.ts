import { isFailure } from '../failures/failure.ts';
import { isUncatchable } from '../failures/uncatchable.ts';
import type { Backend } from '../ports/backend.ts';
import { ignoreObserverErrors } from './instrument.ts';

/**
 * Logs a call's uncatchable failure. We can enforce that mark only in jobs, queues and our own transactions, so the
 * `catch` of other code, such as an API, could otherwise hide that every call is being refused.
 */
export function reportRefusal<Result>(backend: Backend, call: Promise<Result>): Promise<Result> {
  return call.catch((failure: unknown) => {
    if (isFailure(failure) && isUncatchable(failure)) {
      const observe = ignoreObserverErrors(backend.observe);
      observe({ kind: 'call-refused', at: backend.clock.now(), failure });
    }
    throw failure;
  });
}
