import { Failure, fatal, settingFailure } from '../core/failures/failure.ts';
import { toMessageGroupId } from '../core/ids.ts';
import type { HandlerContext } from '../core/invocation/handler-context.ts';
import { throwIfAborted } from '../core/invocation/on-abort.ts';
import { durations } from '../core/resources/resources.ts';
import { minutes } from '../core/time.ts';
import { type Database, throwAsOutage } from './database.ts';
import type { Transactions } from './transactions.ts';

/** Identifies work that may commit only once. */
export interface InboxKey {
  readonly consumer: string;
  readonly id: string;
  /** The fencing token of a job's attempt. */
  readonly generation?: number;
}

type Entered =
  | { readonly kind: 'first'; readonly transaction: string }
  | { readonly kind: 'duplicate'; readonly result: string | null }
  | { readonly kind: 'superseded' };

/** The server ends a transaction that has been idle for this long, however much time its handler has left. */
const maxIdleTime = minutes(5);

/** A process deletes old rows after its first transaction, and then after this many. */
const transactionsPerCleanUp = 100;

/** Turns any text into a short key that PostgreSQL can store and index. A plain one stays as it is. */
export const toSqlKey: (text: string) => string = toMessageGroupId;

/** Runs transactions that commit at most once, by writing a row of the table `inbox` in each. */
export class Inbox<Tx> {
  readonly #database: Database<Tx>;
  readonly #transactions: Transactions<Tx>;
  /** The consumer of events that uses each name of the inbox. */
  readonly #owners = new Map<string, string>();
  /** The numbers of the runs that are inside their transaction. `enter` refuses what any other run has left open. */
  readonly #running = new Set<number>();
  #runCount = 0;
  #commitCount = 0;

  constructor(database: Database<Tx>, transactions: Transactions<Tx>) {
    this.#database = database;
    this.#transactions = transactions;
  }

  /**
   * Refuses a name that another consumer of events has used in this process, as happens in a test or under `dev`. Both
   * get events with the same ids, so the second would skip each as a duplicate.
   */
  claimName(name: string, consumer: string): void {
    const owner = this.#owners.get(name) ?? consumer;
    this.#owners.set(name, owner);
    if (owner !== consumer)
      throw settingFailure(
        `the consumers "${owner}" and "${consumer}" both pass "${name}" to postgres.handleOnce, so only one of them would process each event. Give each its own name`,
      );
  }

  /**
   * Runs `code` in a transaction, unless one for this key has committed before. Returns the text that the code of the
   * committed transaction returned.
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
    const run = this.#runCount++;
    const work = async (tx: Tx) => {
      const running = [...this.#running];
      this.#running.add(run);
      const timeout = Math.ceil(Math.min(context.remaining() + durations.gracePeriod, maxIdleTime));
      const entered = await database
        .callIn<Entered>(tx, 'enter', { ...key, generation, timeout, run, running })
        .catch(throwAsOutage);
      if (entered.kind === 'superseded') throw lostTransactionFailure(id);
      if (entered.kind === 'duplicate') return entered.result ?? undefined;

      // `enter` may have waited for a lock until the time was up.
      throwIfAborted(context.signal);
      const result = await this.#transactions.runCode(tx, () => code(tx));
      // If the code has caught an SQL error, PostgreSQL answers COMMIT with a rollback, which most clients report as
      // success. One more statement brings that error to light.
      const { transaction } = entered;
      if (!(await database.callIn(tx, 'leave', { ...key, transaction, result })))
        throw endedTransactionFailure();
      throwIfAborted(context.signal);
      return result;
    };
    const endRun = () => this.#running.delete(run);
    const result = await this.#transactions.run((tx) => work(tx).finally(endRun));
    await this.#cleanUp();
    return result;
  }

  async #cleanUp(): Promise<void> {
    if (this.#commitCount++ % transactionsPerCleanUp !== 0) return;
    // The work is committed, so an error must not fail it. The next clean-up deletes the same rows.
    await this.#database.call('expire', { retention: durations.recordRetention }).catch(() => {});
  }
}

function lostTransactionFailure(step: string): Failure {
  const message = `this attempt can't run step "${step}" any more: a later attempt has its job`;
  return new Failure('superseded', message, { action: 'retry-uncounted' });
}

function endedTransactionFailure(): Failure {
  return fatal(
    'transaction-ended',
    'the code has committed or rolled back tx itself. Return to commit, and throw to roll back',
  );
}
