/*
 * Refuses `jobs.submit` inside a PostgreSQL transaction that lanekeeper has opened. The job would be created in DynamoDB
 * immediately, so it could start before the commit, and a rollback wouldn't undo it. The same holds for
 * `jobs.schedule` and `jobs.unschedule`.
 *
 * We allow `jobs.notify` and `jobs.cancel`. They tell their caller if the job is missing or has finished, which
 * `postgres.notify` and `postgres.cancel` can't do, so a transaction may need their answers.
 */

import { unavailable } from '../../core/failures/failure.ts';
import { makeUncatchable, rethrowUncatchable } from '../../core/failures/uncatchable.ts';
import { getSharedStorage } from '../../core/shared-storage.ts';

const getStorage = () => getSharedStorage<{ isOpen: boolean } | undefined>('transaction');

/** Runs the user's code of a transaction. Callbacks that the code leaves behind may submit jobs once it has ended. */
export async function runInTransaction<T>(code: () => T | PromiseLike<T>): Promise<T> {
  const transaction = { isOpen: true };
  try {
    // In a job, a refused call never settles, so without `rethrowUncatchable` we would never reach the `finally`.
    return await getStorage().run(transaction, () => rethrowUncatchable(code));
  } finally {
    transaction.isOpen = false;
  }
}

/** Runs code that doesn't belong to its caller's transaction. */
export function runOutsideTransaction<T>(code: () => T): T {
  return getStorage().run(undefined, code);
}

const submitAdvice =
  'Use postgres.submit(tx, job, request) for each job, which creates the job only if the transaction commits';

/** @throws Failure `submit-in-transaction` */
export function requireNoTransaction(method: string, advice: string = submitAdvice): void {
  if (!getStorage().getStore()?.isOpen) return;
  // We report this mistake as an outage, so that messages and jobs wait until a corrected version is deployed.
  throw makeUncatchable(
    unavailable(
      'submit-in-transaction',
      `${method} was called inside a PostgreSQL transaction, whose rollback wouldn't undo it. ${advice}`,
    ),
  );
}
