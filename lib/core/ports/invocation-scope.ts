import { Failure } from '../failures/failure.ts';

/**
 * The invocation, or the part of one, that a request to AWS belongs to.
 *
 * Lambda freezes a process after its response, and resumes unfinished code in a later invocation. The scope keeps such
 * code from sending anything: it *closes* when the work has finished or its time is up.
 */
export interface InvocationScope {
  /** Adapters check this before every request, retries included. A scope that has closed never opens again. */
  isOpen(): boolean;
}

/** Requests without a scope, such as an operator's, always pass. @throws Failure `invocation-over` */
export function ensureScopeOpen(scope: InvocationScope | undefined): void {
  if (scope === undefined || scope.isOpen()) return;
  throw new Failure(
    'invocation-over',
    'lanekeeper did not send a request to AWS, because the handler that made it had already ended or timed out. If there was no timeout, look for a missing await in the handler',
    { action: 'retry-uncounted' },
  );
}
