// The public type of the object that `createPostgres` returns. Its methods are implemented in create-postgres.ts.

import type { RetryLaterAnswer } from '../batch/answers.ts';
import type { HandlerPromise, UnknownPromise } from '../batch/returned-values.ts';
import type { HandlerContext } from '../core/invocation/handler-context.ts';
import type { Duration } from '../core/time.ts';
import type { RefuseUnlisted } from '../core/values/listed-fields.ts';
import type { Schema } from '../core/values/schema.ts';
import type { Jsonable } from '../core/values/values.ts';
import type { Attempt } from '../jobs/definition/attempt-api.ts';
import type {
  CheckedStepValue,
  NotificationRequest,
  OnlyListedData,
} from '../jobs/definition/steps-api.ts';
import type { Job, JobRequest, OnlyListedInput, TypesOf } from '../jobs/job.ts';
import type { InUses, UsedPostgres } from '../jobs/tables/uses.ts';
import type { QueueContext } from '../queues/queue-context.ts';
import type { Database } from './database.ts';

/** The part of {@link Postgres} that is needed by your config, and by the relay that sends your saved messages. */
export interface PostgresDefinition extends UsedPostgres {
  /** The names of the destinations in the `targets` setting of `createPostgres`. */
  readonly targets: readonly string[];
  readonly interval: Duration;
  readonly runOn: 'lambda' | 'container';
  /** @internal */
  readonly '~database': Database;
}

/**
 * Your PostgreSQL database, as returned by `createPostgres`. `Tx` is the type of your client's transactions.
 *
 * The methods `send`, `submit`, `notify` and `cancel` save a row in the *outbox*, a table in your database, as part of
 * your transaction. After the commit, a built-in function called the *relay* reads the row and delivers it.
 *
 * The methods throw a Failure with one of these codes if the database isn't ready:
 *
 * - `postgres-schema-missing` until you have applied lanekeeper's SQL schema.
 * - `postgres-forbidden` until you have granted your database role access to that schema.
 * - `setting-invalid` if a transaction uses Postgres.js 3, or an ORM whose pool has a `query_timeout`.
 * - `postgres-unreachable` for any other error before your code in a transaction has started, such as a refused
 *   password.
 *
 * Handlers and jobs treat all of these as an outage, so they wait and try again, just as they do while the database is
 * down.
 */
export interface Postgres<Tx = unknown, Targets = unknown> extends PostgresDefinition {
  /**
   * Runs `work` in a transaction of your client, and returns its result. If `work` has sent messages or submitted jobs,
   * this method wakes the relay (the built-in function that delivers them) after the commit.
   *
   * @throws Failure `submit-in-transaction` if `work` calls `jobs.submit` or `jobs.submitMany` instead of {@link submit}
   * @throws Failure `sql-error-ignored` if `work` has caught an SQL error, because PostgreSQL rolls back the whole
   * transaction after such an error
   */
  transaction<T>(work: (tx: Tx) => PromiseLike<T>): Promise<T>;
  /**
   * Sends a message as part of the transaction `tx`. The message is saved as a row in the outbox, a table in your
   * database, and the method returns that row's id.
   *
   * If `tx` commits, the message is delivered at least once. If `tx` rolls back, it is never delivered. In a FIFO queue
   * or topic, the messages of one group arrive in the order of their commits, although a duplicate can arrive later.
   *
   * Transactions that send to the same group commit one at a time, and a very large commit delays all other senders.
   * For this reason, split an import of more than 10,000 messages into several transactions.
   *
   * `tx` may also be a transaction that you have opened yourself. If that transaction stays open for more than a second
   * after this call, call {@link wake} after the commit, so that the message isn't delayed.
   *
   * @throws Failure `transaction-missing`, `target-unknown`, `group-id-invalid`, `body-invalid` or `body-too-large`. In
   * a test, it throws `relay-missing` if you haven't passed `postgres` to `startLocal`.
   */
  send<Name extends keyof Targets & string, Body extends BodyOf<Targets[Name]>>(
    tx: Tx,
    target: Name,
    message: {
      /**
       * The message's group, which can be any text of up to 1,024 bytes. If SQS wouldn't accept the text as a
       * `MessageGroupId`, lanekeeper uses a hash of it instead.
       */
      readonly group: string;
      /** The message's body, which can be up to 255 KB of JSON. */
      readonly body: Body & Jsonable<Body> & NoInfer<RefuseUnlisted<Body, BodyOf<Targets[Name]>>>;
    },
  ): Promise<string>;
  /**
   * Submits a job as part of the transaction `tx`, so that the job is created only if `tx` commits. Jobs of the same
   * group run in the order of their commits.
   *
   * Like {@link send}, this method only saves a row in your database. The relay, a built-in function, creates the job
   * after the commit, and `jobs.get` doesn't find the job until then.
   *
   * If a job with the same key but a different input already exists, this call still succeeds. The relay then drops the
   * submission, logs `outbox-dropped`, and fires the job's `Failing` alarm.
   *
   * @throws Failure `transaction-missing`, or the same Failure as `jobs.submit` if the request is invalid
   */
  submit<J extends Job, Given = unknown>(
    tx: Tx,
    job: J,
    request: JobRequest<TypesOf<J>['in']> & OnlyListedInput<J, Given>,
  ): Promise<string>;
  /**
   * Sends a notification to a job as part of the transaction `tx`. If `tx` commits, the relay (a built-in function)
   * delivers the notification as `jobs.notify` would.
   *
   * You can notify a job that the relay hasn't created yet. If the job's submission was committed earlier, or comes
   * earlier in the same transaction, the relay creates the job first. The notifications and cancellations of one job
   * arrive in the order of their commits.
   *
   * The job may be unable to accept the notification when it arrives. In the cases where `jobs.notify` would throw
   * `job-missing`, `job-ended` or `notifications-full`, the relay drops the notification, logs `outbox-dropped`, and
   * fires the job's `Failing` alarm.
   *
   * @throws Failure `transaction-missing` or `job-key-invalid`, or the same Failure as `jobs.notify` if the
   * notification is invalid
   */
  notify<J extends Job, Given = unknown>(
    tx: Tx,
    job: J,
    key: string,
    notification: NotificationRequest<TypesOf<J>['notifications']> &
      OnlyListedData<TypesOf<J>['notifications'], Given>,
  ): Promise<string>;
  /**
   * Cancels a job as part of the transaction `tx`. If `tx` commits, the effect is that of `jobs.cancel` without
   * `force`.
   *
   * A cancellation is delivered by the same rules as a notification. See {@link notify} for the order of delivery, and
   * for what happens if the job can't accept it. A dropped cancellation fires no alarm.
   *
   * @throws Failure `transaction-missing`, `job-key-invalid` or `reason-invalid`
   */
  cancel(
    tx: Tx,
    job: Job,
    key: string,
    settings?: {
      /** Why the job is cancelled. The text is stored with the job, and can be up to 4 KB. @default none */
      readonly reason?: string;
    },
  ): Promise<string>;
  /**
   * Wakes the relay, the built-in function that sends the messages and jobs that your transactions have saved. Call it
   * after you commit a transaction that you have opened yourself. Otherwise the messages may wait for the relay's next
   * scheduled run, which comes within the `interval` of `createPostgres`.
   *
   * This method waits for at most 500 ms, and never throws. It does nothing if the process doesn't know the relay's
   * queue, for example in a Lambda function for which you haven't called `grantWake`.
   */
  wake(): Promise<void>;
  /**
   * Creates a `handle` function for a queue or a consumer whose SQL is committed only once for each message, even if
   * the message arrives several times. List `postgres` in the `uses` setting of that queue or consumer.
   *
   * Your function receives a transaction as `tx` in its second argument. lanekeeper records the message's id in the
   * same transaction, and skips a message whose id is already recorded. If your function throws or returns
   * `retryLater`, the transaction is rolled back.
   *
   * Don't call the returned function inside `handleBatch`, where it can't keep the messages in order. If the batch is
   * delivered again, a message that your code passed over the first time could commit after the later messages.
   *
   * Your function holds a database connection until it returns. Its second argument also has an abort `signal`, which
   * fires when its time is up. Pass that signal to calls such as `fetch`, so that a slow call doesn't keep the
   * connection.
   *
   * Don't catch an SQL error and continue, because PostgreSQL rolls back the whole transaction after such an error. The
   * message then fails with `sql-error-ignored`.
   *
   * Await each statement before you start the next, because a parallel statement can still run after a rollback. See
   * `node_modules/lanekeeper/docs/guides/use-postgresql.md#you-run-statements-in-parallel`.
   *
   * @param consumer - the name under which the ids of processed messages are kept, for 36 days. Each handler needs its
   * own name. Don't simply change it, because the handler wouldn't recognize earlier messages under a new name.
   * @throws Failure `setting-invalid`
   */
  handleOnce<Item, Context extends HandlerContext>(
    consumer: string,
    handle: ((
      message: Item,
      context: Omit<Context, 'done' | 'jobs'> & JobsIn<Context> & { readonly tx: Tx },
    ) => HandlerPromise<AnswerIn<Context>> | UnknownPromise) &
      ContextUsesPostgres<Context>,
    settings?: {
      /**
       * Returns the id by which duplicates are recognized, as in `({ body }) => body.eventId`. Use the id of the event
       * itself, and never that of an order or a payment, because only one message with each id is processed. A
       * duplicate's id is logged, so keep personal data out of it.
       *
       * Set this function if a sender can send the same event twice, or if messages from `postgres.send` pass through
       * an event bus, which drops their id. It is required if the queue has the `inbox.id` setting, which detects
       * duplicates outside your transaction and so can't stop two simultaneous copies.
       *
       * @default the id that `postgres.send` gave the message, the event's id in a consumer, or else the SQS message id
       */
      readonly id?: (message: Item) => string;
    },
  ): (message: Item, context: Context) => HandlerPromise<AnswerIn<Context>>;
  /**
   * Records `version` for `key`, and returns whether it is higher than every earlier version for that key. The key
   * stays locked until the transaction ends.
   *
   * Use this method when each message carries a full copy of some data, and write that copy only if the result is
   * `true`. A late message then can't overwrite newer data, or bring back a row that you have deleted. Don't use it for
   * messages that carry increments, because a late increment must still be counted.
   *
   * @param key - identifies your copy of the data, as in `search/order-7`. All handlers that use the database share
   * these keys.
   * @param version - a counter that rises with each change. Don't use a timestamp, because the second of two changes
   * with the same timestamp would be ignored.
   * @throws Failure `transaction-missing`, `key-invalid` or `version-invalid`
   */
  advanceVersion(tx: Tx, key: string, version: number): Promise<boolean>;
  /**
   * Runs a step of a job in a PostgreSQL transaction, and makes sure that its SQL is committed at most once, even if
   * the worker crashes. When the step returns, the SQL has been committed. In other respects it works like `job.step`.
   * List `postgres` in the job's `uses` setting.
   *
   * The SQL stays committed if the job later fails or is cancelled. To undo it, write a consumer for the job's
   * `cancelled` event. Don't undo it on the `failed` event, because a failed job can be retried, and the retry skips
   * this step as if its SQL were still in effect. Don't cancel a running job with `force`, because its SQL could then
   * commit after the consumer has finished.
   *
   * The SQL does run again if you explicitly retry the job from this step or an earlier one.
   *
   * A slow worker can still commit this step after a newer attempt has taken over its job. Even then the SQL is
   * committed only once, because the newer attempt skips it and uses the value that the slow worker has committed.
   * As soon as the newer attempt has committed any `postgres.step`, the slow worker's commits are refused.
   *
   * The step's value can't contain a file from `job.writeFile`. To store the S3 key of the job's file in your database,
   * use a consumer of the job's event, and don't give the job a `retention`, which would delete the file.
   */
  step<T, Used, Notifications>(
    job: Attempt<unknown, Used, Notifications> & UsesPostgres<Used>,
    name: string,
    work: ((tx: Tx) => PromiseLike<T>) & CheckedStepValue<T>,
  ): Promise<T>;
}

/**
 * Checks at compile time that `postgres` is listed in `uses`. If it isn't, this type is a message that the compiler
 * shows in its error.
 */
type UsesPostgres<Used> =
  InUses<UsedPostgres, Used> extends string ? 'add postgres to uses' : unknown;

/**
 * Checks at compile time that a handler with this `Context` lists `postgres` in its `uses`. A `fifoHandler` always
 * passes the check, because it has no `uses` setting.
 *
 * An empty `uses` needs a branch of its own in this type, because the compiler infers nothing from it.
 */
type ContextUsesPostgres<Context> =
  Context extends QueueContext<infer Used>
    ? UsesPostgres<Used>
    : Context extends QueueContext<never>
      ? UsesPostgres<never>
      : unknown;

/** The context's `jobs` client, if any, without the methods that `postgres.submit` replaces in a transaction. */
type JobsIn<Context> = Context extends { readonly jobs: infer Jobs }
  ? { readonly jobs: Omit<Jobs, 'submit' | 'submitMany'> }
  : unknown;

/** The JSON that a schema in `targets` accepts. */
type BodyOf<TargetSchema> = TargetSchema extends Schema<infer In, unknown> ? In : never;

/**
 * What a `handleOnce` function may return instead of nothing: the result of `retryLater`, if its context has that
 * function. The context of a `fifoHandler` doesn't have it.
 */
type AnswerIn<Context> = 'retryLater' extends keyof Context ? RetryLaterAnswer : never;
