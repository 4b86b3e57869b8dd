/// <reference lib="esnext.disposable" preserve="true" />

// The public types of `startLocal`: its settings, and the environment that it returns. start-local.ts implements them.

import type { SqsHandler } from '../batch/sqs-handler.ts';
import type { Backend, Observer } from '../core/ports/backend.ts';
import type { Clock } from '../core/ports/clock.ts';
import type { Row } from '../core/ports/store.ts';
import type { PrimaryKey } from '../core/ports/table.ts';
import type { TelemetryEvent } from '../core/telemetry/telemetry-event.ts';
import type { Duration } from '../core/time.ts';
import type { Json } from '../core/values/json.ts';
import type { JobClient } from '../jobs/definition/client-api.ts';
import type { EventOf } from '../jobs/definition/job-event.ts';
import type { Job } from '../jobs/job.ts';
import type { Config } from '../plan/config/config.ts';
import type { Consumer, Queue } from '../queues/definition.ts';
import type { Wrap } from '../queues/wrap.ts';
import type { Faults, TriggeredFault } from './faults/faults.ts';
import type { LocalQueue } from './local-queue.ts';
import type { LocalTables } from './local-tables.ts';

/** The settings of {@link startLocal}, which consist of your config and options for how to run it. */
export interface LocalSettings<Queues extends string, ClockKind> extends Omit<Config, 'wrap'> {
  /**
   * A function that adds your middleware and your observer to the handlers. Import the default export of your config's
   * `wrap` file, and pass it as in `{ ...config, wrap }`. The file's path alone has no effect in a test.
   *
   * The type allows a path only so that you can pass your config unchanged. lanekeeper doesn't load the file, because
   * your test runner has to do that.
   *
   * @default the handlers run without middleware
   */
  readonly wrap?: Wrap | string;
  /**
   * Lambda handlers that aren't part of a config, such as those from `fifoHandler`, each under the name of its queue. A
   * name that ends in `.fifo` creates a FIFO queue, and any other name creates a standard queue.
   *
   * @default none
   */
  readonly handlers?: Readonly<Record<Queues, SqsHandler>>;
  /**
   * Set this to `'container'` to run all your jobs and handlers as `startWorker` runs them in a container. A definition
   * that has `runOn: 'container'` itself always runs that way, whatever you set here.
   *
   * @default 'lambda'
   */
  readonly runOn?: 'lambda' | 'container';
  /**
   * How many workers each of your functions has, which is the number of its invocations that can run at the same time.
   * For code that runs in containers, this is the number of containers for each queue.
   *
   * A number that you set is used as it is. The default is 2, because that is the fewest that can race with each other.
   * But jobs and the FIFO queues in `handlers` normally get one message per invocation instead of 10. Their default is
   * therefore 20, so that they can process just as many messages at the same time.
   *
   * @default 2. On Lambda, jobs and the FIFO queues in `handlers` get 20, unless you set `batchSize`
   */
  readonly workers?: number;
  /**
   * The number of milliseconds by which each worker's clock is ahead, with one entry for each of a function's workers.
   * A negative number puts the clock behind.
   *
   * @default no clock is ahead or behind
   */
  readonly clockSkews?: readonly number[];
  /**
   * The maximum number of messages in one invocation, from 1 to 10. For code that runs in a container, this is instead
   * the number of groups that the container processes at the same time. A crash affects all of these messages or
   * groups.
   *
   * @default 10. On Lambda, jobs and the FIFO queues in `handlers` get 1
   */
  readonly batchSize?: number;
  /**
   * The seed for the environment's random values, such as ids. Runs with the same seed are identical.
   * @default 1
   */
  readonly seed?: number;
  /**
   * The kind of clock that the environment uses. With `'manual'`, time passes only while you call `local.clock.advance`
   * or `local.runUntilIdle`. With `'real'`, the environment uses the system's clock.
   *
   * @default 'manual'
   */
  readonly clock?: ClockKind;
  /** The time at which the manual clock starts. @default 1 January 2026, 00:00 UTC */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly now?: Date;
  /**
   * The timeout of each Lambda function that runs your code. The visibility timeout of its queue is six times as long.
   * A job's attempts still end after the job's own `timeout`, if that is shorter.
   *
   * @default the `timeout` in the function's definition, or else minutes(1)
   */
  readonly timeout?: Duration;
  /**
   * How many times SQS delivers a message before it moves the message to the dead-letter queue, from 1 to 1,000. It
   * applies to your `queues` and `handlers`. Use the same number as in the redrive policy of your real queue.
   *
   * @default 1,000 for `queues`, and 10 for `handlers`
   */
  readonly maxReceiveCount?: number;
  /**
   * A function that receives each telemetry event as it happens, for example to log it. `local.telemetry` returns the
   * events whether or not you set this.
   *
   * @default none
   */
  readonly observe?: Observer;
  /**
   * Your config's hand-written Lambda entry files, as in `{ invoice: 'src/invoice-entry.ts' }`. A test doesn't load
   * them, and runs `invoice` from its definition instead. It runs `invoice` without `wrap`, because in a deployment
   * a hand-written entry file has to add its own middleware.
   *
   * @default none
   */
  readonly entries?: Readonly<Record<string, string>>;
}

/**
 * The test environment that `startLocal` returns, which is an imitation of AWS in memory with your functions running on
 * it. Dispose of it to stop the functions, for example by declaring it with `await using`.
 */
export interface LocalEnvironment<Queues extends string = never, ClockKind = 'manual'>
  extends AsyncDisposable {
  /** The in-memory backend, which you can pass to a client or a handler in place of `onAws()`. */
  readonly backend: Backend;
  /**
   * A client for submitting, reading and changing jobs. Its `submit` and `submitMany` methods throw the Failure
   * `job-unknown` for a job that is not in the `jobs` that you passed to `startLocal`.
   */
  readonly jobs: JobClient;
  /** Lets the test fill and read your tables. */
  readonly tables: LocalTables;
  /** Lets the test inject faults, such as crashes and outages. */
  readonly faults: Faults;
  /** The environment's clock. Unless you have set `clock: 'real'`, you can move it forward with `advance`. */
  readonly clock: ClockKind extends 'manual' ? ManualClock : Clock;
  /**
   * Returns a queue, so that you can send messages to it and inspect it. Pass the definition of a queue or a consumer,
   * or one of the queue names in `handlers`.
   *
   * @throws Failure `queue-unknown` if you haven't passed the queue to `startLocal`
   */
  queue<In = unknown>(queue: Queue<In> | Consumer | Queues): LocalQueue<In>;
  /**
   * Returns the messages that have been sent to one of the `targets` of `createPostgres`, oldest first. This works only
   * for a target that has no handler in this environment, because a handler would take the messages.
   *
   * @throws Failure `target-unknown` for an unknown target, and `target-handled` if the target has a handler
   */
  sentTo(target: string): readonly { readonly group: string; readonly body: Json }[];
  /**
   * Runs your jobs and handlers, and lets time pass until no work is left. If work remains after `timeout` on the
   * environment's clock, which is 24 hours by default, it gives up and returns `{ kind: 'timed-out', waiting }`.
   *
   * It waits for retry delays and rate limits. It doesn't wait for a job's sleep, a notification, a `startAt` time or
   * the next scheduled run, so that you can check or notify a job while the job is waiting. To get past such a wait,
   * call `clock.advance` first.
   */
  runUntilIdle(settings?: { readonly timeout?: Duration }): Promise<IdleResult>;
  /** Returns the events that jobs of this definition have published, oldest first and including duplicates. */
  events<J extends Job>(job: J): readonly EventOf<J>[];
  /** Returns the recorded telemetry events of one kind, such as `'job-failed'`, oldest first. */
  telemetry<K extends TelemetryEvent['kind']>(
    kind: K,
  ): readonly Extract<TelemetryEvent, { readonly kind: K }>[];
  /** Returns a copy of a row with all its stored fields, or `undefined` if the named table has no row with this key. */
  row(table: string, key: PrimaryKey): Row | undefined;
  /**
   * Returns the injected faults that have occurred so far, oldest first. Use it to check that your test has really
   * reached a fault.
   *
   * The list also includes the thaw of a frozen worker. A worker that you freeze and then thaw therefore has two
   * entries, of the kinds `'freeze'` and `'thaw'`.
   */
  triggeredFaults(): readonly TriggeredFault[];
}

/**
 * The default clock of `startLocal`, which stands still until you advance it or call `runUntilIdle`. To imitate slow
 * work, a job, a handler or a mock can await this clock's `sleep` method.
 */
export interface ManualClock extends Clock {
  /** Moves the clock forward by `duration`, and runs all the work that becomes due along the way. */
  advance(duration: Duration): Promise<void>;
}

/**
 * The result of `runUntilIdle`. Its `kind` is `'idle'` if no work is left. If the timeout came first, its `kind` is
 * `'timed-out'`, and `waiting` describes the remaining work.
 */
type IdleResult =
  { readonly kind: 'idle' } | { readonly kind: 'timed-out'; readonly waiting: readonly string[] };
