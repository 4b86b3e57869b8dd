/*
 * Runs the SQL of methods such as `postgres.send` inside a PostgreSQL transaction, `tx`. `postgres.send` inserts a row
 * into an outbox table. The *relay*, a built-in worker, delivers those rows, and we wake it when there are new ones.
 *
 * There are two kinds of transaction:
 * - lanekeeper opens one for `postgres.transaction`, `handleOnce` and `step`.
 * - Users can open their own with their database client, in which case we don't see it begin or commit.
 *
 * In the first kind, the methods below nest like this:
 * 1. `run` opens the transaction, and commits it at the end.
 * 2. Inside it, `runCode` runs the user's code.
 * 3. When that code calls `postgres.send`, `call` runs the SQL, and `track` watches the resulting promise for errors.
 */

import { rethrowUncatchable } from '../core/failures/uncatchable.ts';
import { CallTracker } from '../core/invocation/call-tracker.ts';
import { toFields } from '../core/values/fields.ts';
import { runInTransaction } from '../jobs/client/open-transaction.ts';
import { type Database, noTransactionFailure } from './database.ts';
import type { Waker } from './waker.ts';

export class Transactions<Tx> {
  readonly #database: Database<Tx>;
  readonly #waker: Waker;
  /** The transactions in which the user's code is running, each with that code's calls of `postgres.send` and so on. */
  readonly #open = new Map<Tx, CallTracker>();
  /** For each transaction, a promise that resolves when its latest call has succeeded or failed. */
  readonly #lastCalls = new WeakMap<object, Promise<unknown>>();
  #sendCount = 0;

  constructor(database: Database<Tx>, waker: Waker) {
    this.#database = database;
    this.#waker = waker;
  }

  /**
   * Runs `work` in a new transaction. After the commit, it wakes the relay if the transaction may have sent a message.
   *
   * We count all sends of this process, and not only those with this `tx`, because the user's code may send in a nested
   * transaction of its ORM, which has a different `tx`. A needless wake-up does no harm.
   */
  async run<T>(work: (tx: Tx) => Promise<T>): Promise<T> {
    const countBefore = this.#sendCount;
    const result = await this.#database.transaction(work);
    if (this.#sendCount > countBefore) await this.#waker.wake();
    return result;
  }

  /**
   * Runs the user's code inside a transaction of {@link run}. If the code forgets to await a call such as
   * `postgres.send`, we wait for that call and throw its error, so that neither a message nor an error gets lost.
   */
  async runCode<T>(tx: Tx, code: () => T | PromiseLike<T>): Promise<T> {
    const calls = new CallTracker();
    this.#open.set(tx, calls);
    try {
      // A call that the code hasn't awaited can still have an uncatchable failure, which must roll back the SQL too.
      return await rethrowUncatchable(async () => {
        const result = await runInTransaction(code);
        await calls.waitForAll();
        calls.throwDroppedError();
        return result;
      });
    } finally {
      // Wait for the calls after an error too. Otherwise a message could be sent although its transaction has failed:
      // 1. The code calls `send`, and throws while the message's body is still being validated.
      // 2. The transaction rolls back.
      // 3. `send` runs on the same connection. Its row may be committed with that connection's next transaction.
      await calls.waitForAll();
      this.#open.delete(tx);
    }
  }

  /**
   * Runs our SQL function `name` for a method such as `postgres.send`. It first waits for the earlier calls in the same
   * transaction, so that messages keep their order even if an earlier message takes longer to validate.
   *
   * @param method - the method's name, for error messages
   * @param request - the SQL function's argument, which resolves once it has been validated
   */
  call<Result>(tx: Tx, method: string, name: string, request: Promise<object>): Promise<Result> {
    // `request` may reject before we await it below. Keep Node.js from reporting that as an unhandled rejection.
    request.catch(() => {});
    // Refuse a `tx` that isn't an object. `toFields` returns only objects unchanged.
    if (toFields(tx) !== tx) return Promise.reject(noTransactionFailure(method, typeof tx));
    const earlier = this.#lastCalls.get(tx as object) ?? Promise.resolve();
    const result = earlier.then(async () => {
      const fields = await request;
      if (name === 'send') this.#recordSend();
      if (this.#open.has(tx)) return this.#database.callIn<Result>(tx, name, fields);
      const result = await this.#callInUsersTransaction<Result>(tx, method, name, fields);
      // We won't see the user's commit, so we wake the relay now. The relay keeps polling the outbox for 2 seconds
      // after a wake-up, which is usually long enough. Otherwise the row waits for the relay's next run.
      if (name === 'send') await this.#waker.wake();
      return result;
    });
    this.#lastCalls.set(tx as object, Promise.allSettled([result]));
    return result;
  }

  /**
   * Wraps the result of {@link call}, so that its error is reported even if the user's code never awaits it. Return the
   * wrapper to the user without awaiting it. Otherwise it would look as if the user had awaited it and seen the error.
   */
  track<Result>(tx: Tx, promise: Promise<Result>): Promise<Result> {
    const calls = this.#open.get(tx);
    // If the user opened the transaction, there is no tracker, and we rely on Node.js to report an unhandled rejection.
    // But `call` passes its result to `allSettled`, which counts as handling it. So we make a new promise with `then`.
    return calls ? calls.add(promise) : promise.then((result) => result);
  }

  #recordSend(): void {
    // Warns, or throws in a test, if this process has no relay to wake.
    this.#waker.checkRelay();
    this.#sendCount += 1;
    this.#database.host.onSend?.();
  }

  /**
   * Calls an SQL function in a transaction that the user opened, and throws if `tx` is not really a transaction.
   *
   * A connection without `BEGIN` looks the same to us, but runs each statement in a separate transaction. To detect
   * that, we first ask for the current transaction's id, and pass the id to the SQL function. If the function finds
   * itself in a transaction with a different id, it does nothing and returns `null`.
   */
  async #callInUsersTransaction<Result>(tx: Tx, method: string, name: string, fields: object) {
    const database = this.#database;
    if (tx === (await database.getAdapter()).client)
      throw noTransactionFailure(method, 'the client itself');
    const transaction = await database.callIn<string>(tx, 'identify_transaction').catch((error) => {
      throw error instanceof TypeError ? noTransactionFailure(method, 'another object') : error;
    });
    const result = await database.callIn<Result | null>(tx, name, { ...fields, transaction });
    if (result === null) throw noTransactionFailure(method, 'a connection outside of one');
    return result;
  }
}
