/*
 * Runs transactions that commit at most once, for `postgres.handleOnce` and `postgres.step`. The *inbox* is a
 * PostgreSQL table with a row for each message or job step that has been processed. Each transaction has three parts:
 * 1. Our SQL function `enter` inserts the row. If the row exists already, the work is a duplicate, and we stop.
 * 2. The user's code runs.
 * 3. Our SQL function `leave` saves the code's result in the row, so that a duplicate can return the same result.
 */

import { Failure, fatal, settingFailure } from '../core/failures/failure.ts';
import type { HandlerContext } from '../core/invocation/handler-context.ts';
import { throwIfAborted } from '../core/invocation/on-abort.ts';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
import { toSqlKey } from '../core/stored/queue-keys.ts';
import { minutes } from '../core/time.ts';
import type { Permissions } from '../jobs/tables/uses.ts';
import { describeSharedOnceName, type OnceHandler } from '../queues/inbox.ts';
import { type Database, throwAsOutage } from './database.ts';
import type { Transactions } from './transactions.ts';

/** Identifies work that may commit only once. */
export interface InboxKey {
  /** The namespace of `id`. It is the name that was passed to `handleOnce`, or for a step, the job's identity. */
  readonly consumer: string;
  readonly id: string;
  /** For a step, `job.generation`, a number that rises each time that a new worker takes the job over. */
  readonly generation?: number;
}

/** The result of `enter`. `superseded` means that a worker with a higher generation has committed a step of the job. */
type Entered =
  | { readonly kind: 'first'; readonly transaction: string }
  | { readonly kind: 'duplicate'; readonly result: string | null }
  | { readonly kind: 'superseded' };

/** The server ends a transaction that has been idle for this long, however much time its handler has left. */
const maxIdleTime = minutes(5);

/** A process deletes expired inbox rows after its first commit, and then once in this many commits. */
const transactionsPerCleanUp = 100;

export class Inbox<Tx> {
  readonly #database: Database<Tx>;
  readonly #transactions: Transactions<Tx>;
  /** Maps each name that was passed to `handleOnce` to the queue or consumer that used it first. */
  readonly #claims = new Map<string, { readonly user: Permissions; readonly once: OnceHandler }>();
  /**
   * Each `runOnce` call gets an id, which is in this set while the call works in its transaction. That prevents a bug:
   * 1. Call A fails, and its rollback times out. The ORM returns the connection to the pool with A's transaction open.
   * 2. Call B gets that connection, so its commit would save A's partial work too.
   *
   * `enter` marks the transaction with the call's id, and `leave` removes the mark. So B's `enter` finds A's id, sees
   * that it is no longer in this set, and throws. An id that is still in the set is accepted, because some tests run
   * several calls on one connection at the same time.
   */
  readonly #activeCallIds = new Set<number>();
  #nextCallId = 0;
  #commitCount = 0;

  constructor(database: Database<Tx>, transactions: Transactions<Tx>) {
    this.#database = database;
    this.#transactions = transactions;
  }

  /**
   * Throws if another queue or consumer has passed the same name to another call of `handleOnce`. The check of the
   * config finds this earlier, unless a `handleOnce` is wrapped in another function. Here we can only notice it if both
   * handlers run in one process, as they do in a test or under `lanekeeper dev`.
   */
  claimName(once: OnceHandler, user: Permissions): void {
    const key = this.#database.host.keyPrefix + once.name;
    const first = this.#claims.get(key) ?? { user, once };
    this.#claims.set(key, first);
    // A single owner can have several results with one name, because a handler may call `handleOnce` for each message.
    // Consumers get the same events, so even one shared result is a mistake if a wrapper gives it different work.
    const mayDiffer = first.once !== once || first.user.mayWrapOnce || user.mayWrapOnce;
    if (first.user.owner !== user.owner && mayDiffer)
      throw settingFailure(describeSharedOnceName(first.user.owner, user.owner, once.name));
  }

  /**
   * Runs `code` in a transaction, and returns its result. If a transaction with the same key has committed before, it
   * skips `code`, and returns the saved result of that transaction.
   *
   * @throws Failure `superseded` if a transaction of a higher generation has committed
   */
  async runOnce(
    { consumer, id, generation }: InboxKey,
    context: Pick<HandlerContext, 'signal' | 'remaining'>,
    code: (tx: Tx) => Promise<string | undefined>,
  ): Promise<string | undefined> {
    const database = this.#database;
    const key = { consumer: database.host.keyPrefix + consumer, id: toSqlKey(id) };
    const run = this.#nextCallId++;
    const work = async (tx: Tx) => {
      const running = [...this.#activeCallIds];
      this.#activeCallIds.add(run);
      // The server ends the transaction if it is idle for this long, so that a frozen process can't keep its locks.
      const timeout = Math.ceil(Math.min(context.remaining() + durations.gracePeriod, maxIdleTime));
      const entered = await database
        .callIn<Entered>(tx, 'enter', { ...key, generation, timeout, run, running })
        .catch(throwAsOutage);
      if (entered.kind === 'superseded') throw supersededFailure(id);
      if (entered.kind === 'duplicate') return entered.result ?? undefined;

      // `enter` waits while a duplicate is running elsewhere, so our time may have run out by now.
      throwIfAborted(context.signal);
      const result = await this.#transactions.runCode(tx, () => code(tx));
      // Calling `leave` also reveals an SQL error that the code has caught and ignored. After such an error, PostgreSQL
      // would answer COMMIT with a rollback, which most clients report as success. `leave` throws instead. It returns
      // false if the code has ended the transaction itself.
      const { transaction } = entered;
      if (!(await database.callIn(tx, 'leave', { ...key, transaction, result })))
        throw endedTransactionFailure();
      throwIfAborted(context.signal);
      return result;
    };
    const endRun = () => this.#activeCallIds.delete(run);
    const result = await this.#transactions.run((tx) => work(tx).finally(endRun));
    await this.#cleanUp();
    return result;
  }

  async #cleanUp(): Promise<void> {
    if (this.#commitCount++ % transactionsPerCleanUp !== 0) return;
    // We ignore errors, because the user's work has been committed. The next clean-up will delete the same rows.
    await this.#database.call('expire', { retention: durations.recordRetention }).catch(() => {});
  }
}

/** Builds the error for a worker whose job has been taken over by a newer worker. */
function supersededFailure(step: string): Failure {
  const message = `this attempt can't run step "${step}" any more, because a later attempt has taken over the job. Let this attempt end, because the later attempt continues the job`;
  return new Failure('superseded', message, { action: 'retry-uncounted' });
}

function endedTransactionFailure(): Failure {
  return fatal(
    'transaction-ended',
    'your code has committed or rolled back the transaction, which lanekeeper must do itself. Remove that COMMIT or ROLLBACK. Return from your function to commit, or throw an error to roll back. After a COMMIT, your SQL is saved already. A redrive can then apply it twice, and a retry skips the step, which returns undefined',
  );
}
