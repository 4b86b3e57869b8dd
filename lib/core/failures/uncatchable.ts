/*
 * Keeps a job's `catch` from mistaking a bug in the job's own code for a failure of its work. Otherwise:
 * 1. A job charges a customer, and saves the order with a field that the table's schema doesn't list.
 * 2. We refuse the write, as we will for every order.
 * 3. The job's `catch` is meant for an order that is out of stock, and refunds all of them.
 *
 * So we mark such a refusal as *uncatchable*, which ends the job's attempt whatever the code does with the error. The
 * mark is one of the failure's facts, so it is stored with a failed job, where the job's parent can see it too.
 */

import { getSharedStorage } from '../shared-storage.ts';
import { Failure, type FailureFacts, isFailure } from './failure.ts';

/** Watches the user's code of a job, a step or a transaction. The innermost watcher counts. */
interface Watcher {
  readonly isInJob: boolean;
  /** Called when an uncatchable failure arises. */
  record(failure: Failure): void;
  /** Called if the code will never continue, because we have withheld this failure from it. */
  abandon(failure: Failure): void;
}

const getWatchers = () => getSharedStorage<Watcher | undefined>('uncatchable');

/** Marks a failure as uncatchable, and reports it to the code's watcher, if any. The caller then throws the result. */
export function makeUncatchable({ code, message, action, facts }: Failure): Failure {
  const failure = new Failure(code, message, { action, facts: { ...facts, uncatchable: true } });
  getWatchers().getStore()?.record(failure);
  return failure;
}

export function isUncatchable({ facts }: { readonly facts?: FailureFacts }): boolean {
  return facts?.['uncatchable'] === true;
}

/** Like {@link isUncatchable}, but for any value that was thrown. */
export function isUncatchableError(error: unknown): error is Failure {
  return isFailure(error) && isUncatchable(error);
}

/**
 * Wraps a call that a job's code may make, such as `jobs.submit`. In a job, an uncatchable failure leaves the call
 * pending forever, because the code's `catch` could otherwise call a payment provider before the attempt has ended.
 * The price is that a `finally` doesn't run either. What it would release is held until the process is replaced.
 */
export function withholdFromJob<Result>(call: Promise<Result>): Promise<Result> {
  const watcher = getWatchers().getStore();
  if (!watcher?.isInJob) return call;
  return call.catch((error: unknown) => {
    if (!isUncatchableError(error)) throw error;
    watcher.abandon(error);
    return new Promise<never>(() => {});
  });
}

/** Calls a job's `run` function, and passes any uncatchable failure that arises outside its steps to `endAttempt`. */
export function watchJob<Result>(
  endAttempt: (failure: Failure) => void,
  run: () => Result,
): Result {
  return getWatchers().run({ isInJob: true, record: endAttempt, abandon: endAttempt }, run);
}

/**
 * Calls the function of a step or a transaction. If an uncatchable failure arises in it, we throw that failure however
 * the function ends, so that its result isn't saved and its SQL isn't committed.
 */
export async function rethrowUncatchable<Result>(work: () => Result): Promise<Awaited<Result>> {
  const outer = getWatchers().getStore();
  const failures: Failure[] = [];
  const abandoned = Promise.withResolvers<never>();
  let hasEnded = false;
  const watcher: Watcher = {
    isInJob: outer?.isInJob ?? false,
    // A call that the function hasn't awaited can fail after the function has ended.
    record: (failure) => (hasEnded ? outer?.record(failure) : failures.push(failure)),
    abandon: abandoned.reject,
  };
  const running = getWatchers().run(watcher, async () => await work());
  return await Promise.race([running, abandoned.promise]).finally(() => {
    hasEnded = true;
    const [failure] = failures;
    if (failure === undefined) return;
    outer?.record(failure);
    throw failure;
  });
}

/** Runs code that belongs to no job, step or transaction, whatever has called it. */
export function runUnwatched<Result>(work: () => Result): Result {
  return getWatchers().run(undefined, work);
}
