/*
 * Connects the user's PostgreSQL database to `startLocal`. The database is the one part of a local environment that we
 * don't imitate: the user's own client runs real statements, which take real time. This file has two tasks:
 *
 * - It tracks the unfinished statements and transactions, so that the test's manual clock waits for them.
 * - It tracks whether the *outbox*, the table of messages that transactions have sent, may have rows. The *relay* is
 *   the function that forwards those rows to their queues. `runUntilIdle` waits for it, and we skip its scheduled runs
 *   while the outbox is empty.
 */

import { randomUUID } from 'node:crypto';
import { wakeUpGroup } from '../core/stored/message-ids.ts';
import { targets } from '../core/stored/names.ts';
import type { TelemetryEvent } from '../core/telemetry/telemetry-event.ts';
import { type Duration, seconds } from '../core/time.ts';
import type { Host } from '../postgres/database.ts';
import type { PostgresDefinition } from '../postgres/postgres-api.ts';
import type { LocalParts } from './assemble.ts';
import type { FaultGate } from './faults/fault-gate.ts';
import { requireStarted } from './local-jobs.ts';
import { hostTimers } from './time/host-timers.ts';
import { findCallingSandbox } from './time/test-clock.ts';
import type { DatabaseWatch } from './time/time-driver.ts';

/** The manual clock stops waiting for SQL if nothing that we track has begun or ended for this much real time. */
const maxWait = seconds(5);

/** Makes `postgres` use the clock, the queues and the injected faults of a local environment, until `close`. */
export class LocalPostgres implements DatabaseWatch {
  /** The time between two scheduled runs of the relay. */
  readonly interval: Duration;
  /** Called when the outbox may have received rows, so that the relay's scheduled runs can resume. */
  onBacklog = (): void => {};
  readonly #parts: LocalParts;
  readonly #postgres: PostgresDefinition;
  /** The hooks through which the `postgres` object uses this environment. */
  readonly #host: Host;
  /**
   * The unfinished *operations*, which are statements and transactions. A `gate` tells us whether the worker that has
   * started the operation is running, frozen or crashed. An operation that the test itself has started has no gate.
   */
  readonly #unfinished = new Set<{ readonly gate: FaultGate | undefined }>();
  /** The real time at which an operation last began or ended. */
  #lastProgress = 0;
  /** Why the outbox may have rows. It is `undefined` once the relay has found it empty. */
  #backlog: string | undefined;
  /** When a transaction last sent a message, on the test's clock. */
  #lastSend = Number.NEGATIVE_INFINITY;

  constructor(parts: LocalParts, postgres: PostgresDefinition) {
    this.interval = postgres.interval;
    this.#parts = parts;
    this.#postgres = postgres;
    this.#host = {
      backend: parts.backend,
      // The database remembers the ids of processed messages and jobs, and all environments with the same seed generate
      // the same ids. Without a unique prefix, a second test on this database would have its work skipped as
      // duplicates.
      keyPrefix: `${randomUUID()}/`,
      run: (work) => this.#run(work),
      onSend: () => {
        this.#lastSend = parts.clock.now();
        this.#recordBacklog('one was added recently');
      },
      checkJob: (name) => requireStarted(parts, name),
    };
    postgres['~database'].localHosts.push(this.#host);
    parts.listeners.add((event) => this.#observe(event));
  }

  /**
   * Starts the relay by sending a message to its queue. Besides the relay's schedule, `runUntilIdle` and
   * `clock.advance` call this, because the test may have added rows to the outbox through another client or process.
   */
  wakeRelay(): void {
    const { sqs, random } = this.#parts;
    const wakeUp = { body: '{}', group: wakeUpGroup, dedupId: random.ulid() };
    sqs.sendTargets.get(targets.postgres)?.send(wakeUp);
  }

  /**
   * Whether the relay's next scheduled run is needed.
   *
   * A sent message is invisible until its transaction commits, so a run just after the send may find the outbox empty.
   * We therefore want another run after the transaction has had a whole interval in which to commit. Runs are one
   * interval apart, so that run comes within two intervals of the send, and we return true for that long.
   */
  mayHaveRows(): boolean {
    const isRecent = this.#parts.clock.now() < this.#lastSend + 2 * this.interval;
    return isRecent || this.#backlog !== undefined;
  }

  /** Asks the database whether the outbox is empty, because a transaction may have committed since the relay's read. */
  async confirmEmptyOutbox(): Promise<boolean> {
    // `oldest` is the age of the outbox's oldest row, and is 0 only if there are no rows.
    const { oldest } = await this.#postgres['~database'].call<{ oldest: number }>('measure');
    if (oldest > 0)
      this.#recordBacklog(
        'lanekeeper has not read the newest ones yet. If you commit a transaction yourself, call postgres.wake() afterwards',
      );
    return oldest === 0;
  }

  /** Describes the work that `runUntilIdle` still has to wait for. */
  *findPendingWork(): Generator<string> {
    if (this.#backlog !== undefined)
      yield `the PostgreSQL outbox may still have unsent messages, because ${this.#backlog}`;
  }

  /** Waits in real time while the unfinished operations can make progress. Returns whether it had to wait. */
  async waitForStatements(): Promise<boolean> {
    const hasToWait = this.#canProgress();
    while (this.#canProgress()) await hostTimers.sleepBriefly();
    return hasToWait;
  }

  /**
   * Whether an operation may be unable to end until the clock advances. For example, its worker may be frozen, or the
   * test may be awaiting `clock.advance` inside its own transaction. Such an operation may hold a lock that the other
   * operations need, so the clock then doesn't wait for any of them.
   */
  isStalled(): boolean {
    return [...this.#unfinished].some(({ gate }) => gate === undefined || !canEndTransaction(gate));
  }

  close(): void {
    const { localHosts } = this.#postgres['~database'];
    if (localHosts.includes(this.#host)) localHosts.splice(localHosts.indexOf(this.#host), 1);
  }

  #canProgress(): boolean {
    const isRecent = hostTimers.now() - this.#lastProgress <= maxWait;
    return this.#unfinished.size > 0 && isRecent && !this.isStalled();
  }

  /** Runs a statement or a transaction, and tracks it until it ends. */
  async #run<T>(work: (killed?: Promise<never>) => Promise<T>): Promise<T> {
    const gate = findCallingSandbox();
    // `pass` is where an injected fault can crash or freeze the worker. It resolves only when the worker may continue.
    await gate?.pass([], 'before');
    const { killed, stopWatching } = watchForKill(gate);
    const operation = { gate };
    this.#unfinished.add(operation);
    this.#lastProgress = hostTimers.now();
    try {
      return await work(killed);
    } finally {
      stopWatching();
      this.#unfinished.delete(operation);
      this.#lastProgress = hostTimers.now();
      await gate?.pass([], 'after');
    }
  }

  /** Updates `#backlog` from the relay's telemetry. */
  #observe(event: TelemetryEvent): void {
    if (event.kind === 'outbox-blocked' || event.kind === 'outbox-relay-failed') {
      const { code, message } = event.failure;
      this.#recordBacklog(`the last attempt to send them failed with ${code}: ${message}`);
    }
    if (event.kind !== 'outbox-measured') return;
    if (event.oldest === 0) this.#backlog = undefined;
    // Rows usually remain because the relay couldn't send them, and has *blocked* their groups until it tries again.
    else this.#recordBacklog(this.#backlog ?? 'lanekeeper could not send them all in its last run');
  }

  #recordBacklog(reason: string): void {
    this.#backlog = reason;
    this.onBacklog();
  }
}

/**
 * Whether a worker's transaction can end while the clock stands still. If the worker has crashed (`dead`), the
 * transaction is being rolled back, so it will end. A running worker (`open`) can finish its transaction, unless it is
 * waiting for a mock that sleeps on the test's clock.
 */
const canEndTransaction = ({ state, sleepingMocks }: FaultGate): boolean =>
  state === 'dead' || (state === 'open' && sleepingMocks === 0);

/** Returns `killed`, a promise that rejects if the worker crashes. A transaction reacts to it by rolling back. */
function watchForKill(gate: FaultGate | undefined) {
  const { promise: killed, reject } = Promise.withResolvers<never>();
  const stopWatching = gate?.onKill(() => reject(new Error(`${gate.name} crashed`))) ?? (() => {});
  // A single statement doesn't await `killed`, so we have to prevent an unhandled rejection.
  killed.catch(() => {});
  return { killed, stopWatching };
}
