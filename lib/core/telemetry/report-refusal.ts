import { isUncatchableError } from '../failures/uncatchable.ts';
import type { Backend } from '../ports/backend.ts';
import { ignoreObserverErrors } from './instrument.ts';

/**
 * Reports a call's uncatchable failure, so that a `catch` in an API or a queue's handler can't hide that every call is
 * being refused. We let that code catch the failure, because failing its message would run its `catch` in every retry.
 */
export function reportRefusal<Result>(backend: Backend, call: Promise<Result>): Promise<Result> {
  return call.catch((failure: unknown) => {
    if (isUncatchableError(failure)) {
      const observe = ignoreObserverErrors(backend.observe);
      observe({ kind: 'call-refused', at: backend.clock.now(), failure });
    }
    throw failure;
  });
}
