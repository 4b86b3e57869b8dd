import { CallTracker } from '../core/invocation/call-tracker.ts';
import { toFields } from '../core/values/fields.ts';
import { type Database, noTransactionFailure } from './database.ts';
import type { Waker } from './waker.ts';

/** Opens transactions, and runs the statements of methods such as `postgres.send` in them or in the user's own. */
export class Transactions<Tx> {
  readonly #database: Database<Tx>;
  readonly #waker: Waker;
  /** The open transactions of {@link run}, with the calls that the user's code has made in each. */
  readonly #open = new Map<Tx, CallTracker>();
  /** When the latest call in each transaction ends. */
  readonly #lastCalls = new WeakMap<object, Promise<unknown>>();
  #sendCount = 0;

  constructor(database: Database<Tx>, waker: Waker) {
    this.#database = database;
    this.#waker = waker;
  }

  /**
   * Runs a transaction, and wakes the relay if it may have sent something. `work` must pass the user's code to
   * `runCode`.
   *
   * The code may send in a nested transaction of its ORM, whose `tx` we can't tell from a stranger's. So any send in
   * this process while the transaction is open counts. A needless wake-up does no harm.
   */
  async run<T>(work: (tx: Tx) => Promise<T>): Promise<T> {
    const countBefore = this.#sendCount;
    const result = await this.#database.transaction(work);
    if (this.#sendCount > countBefore) await this.#waker.wake();
    return result;
  }

  /**
   * Waits for the user's code, and for the calls that it has not awaited. Their messages and errors must not get lost.
   */
  async runCode<T>(tx: Tx, code: () => T | PromiseLike<T>): Promise<T> {
    const requests = new CallTracker();
    this.#open.set(tx, requests);
    try {
      const result = await code();
      await requests.waitForAll();
      requests.throwDroppedError();
      return result;
    } finally {
      // Wait after an error too. Otherwise a message could outlive its transaction:
      // 1. The code calls `send`, and throws while the body is still being checked.
      // 2. The transaction rolls back.
      // 3. `send` inserts its row on that connection, where the statement now commits by itself.
      await requests.waitForAll();
      this.#open.delete(tx);
    }
  }

  /** Returns the promise that the user's code gets for a call. Nothing else may await it, or it would look handled. */
  track<Result>(tx: Tx, call: Promise<Result>): Promise<Result> {
    const requests = this.#open.get(tx);
    // In the user's own transaction, only Node.js can report the error of a call that is not awaited.
    return requests ? requests.add(call) : call.then((result) => result);
  }

  /**
   * Calls an SQL function once `request` is ready, and after all earlier calls in this transaction. So messages keep
   * the order of their calls, however long their schemas take.
   *
   * @param method - the subject of an error's message
   */
  call<Result>(tx: Tx, method: string, name: string, request: Promise<object>): Promise<Result> {
    // It may reject while it waits for its turn, which Node.js would report as unhandled.
    request.catch(() => {});
    if (toFields(tx) !== tx) return Promise.reject(noTransactionFailure(method, typeof tx));
    const earlier = this.#lastCalls.get(tx as object) ?? Promise.resolve();
    const result = earlier.then(async () => {
      const fields = await request;
      if (name === 'send') this.#recordSend();
      if (this.#open.has(tx)) return this.#database.callIn<Result>(tx, name, fields);
      const result = await this.#callInUsersTransaction<Result>(tx, method, name, fields);
      // We won't see this commit. But it usually comes while the relay reads on after this wake-up.
      if (name === 'send') await this.#waker.wake();
      return result;
    });
    this.#lastCalls.set(tx as object, Promise.allSettled([result]));
    return result;
  }

  #recordSend(): void {
    this.#waker.checkRelay();
    this.#sendCount += 1;
    this.#database.host.onSend?.();
  }

  /**
   * A connection without `BEGIN` looks like a transaction, but commits each statement by itself. So we ask for the id
   * of the transaction first. The SQL function returns `null` and does nothing if it runs in another one.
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
