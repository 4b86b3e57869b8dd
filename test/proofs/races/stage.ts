import { setImmediate } from 'node:timers/promises';
import type { OutgoingMessage, SendResult } from '../../../lib/core/ports/sender.ts';
import { isJobRow } from '../../../lib/core/stored/job-keys.ts';
import { tables, targets } from '../../../lib/core/stored/names.ts';
import { addDuration, zero } from '../../../lib/core/time.ts';
import {
  type Backend,
  createJobs,
  type Duration,
  hours,
  type Job,
  minutes,
} from '../../../lib/index.ts';
import { describeJobs } from '../../../lib/jobs/definition/deployed-jobs.ts';
import { parseJobRowOrThrow } from '../../../lib/jobs/engine/malformed-rows.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { relayHandler } from '../../../lib/jobs/outbox/relay.ts';
import { timerHandler } from '../../../lib/jobs/outbox/timer-handler.ts';
import type { JobRow } from '../../../lib/jobs/row/job-row.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../../support/backend.ts';
import { RacingStore } from './racing-store.ts';

/**
 * Runs the real client, workers, relay, timer and sweeper, but each only when the test says so. Jobs are named by their
 * keys, which must differ between kinds.
 */
export class Stage {
  readonly #base = createTestBackend();
  readonly #kinds: readonly Job[];
  /** The rows that the stream has reported, or lost. */
  readonly #reported = new Set<string>();
  #jobMessages: { readonly key: string; readonly body: string }[] = [];
  #beforeEvent: (() => Promise<unknown>) | undefined;
  readonly store = new RacingStore(this.#base.store);
  /** The keys of the jobs that workers have claimed, in order. */
  readonly started: string[] = [];
  /** The events that their target has accepted, such as `a succeeded`, without duplicates. */
  readonly #events = new Map<string, string>();
  isEventTargetDown = false;

  constructor(...kinds: readonly Job[]) {
    this.#kinds = kinds;
  }

  get events(): readonly string[] {
    return [...this.#events.values()];
  }

  /** Returns a new caller, whose clock is behind by `lag`. */
  client(lag: Duration = zero) {
    return createJobs(this.backend(lag));
  }

  backend(lag: Duration = zero): Backend {
    const { clock, sender } = this.#base;
    return {
      ...this.#base,
      store: this.store,
      clock: {
        now: () => addDuration(clock.now(), -lag as Duration),
        // Time stands still while a process runs, so only a sleep that lets other promises go first can end.
        sleep: (duration, signal) =>
          duration === 0 ? setImmediate() : clock.sleep(duration, signal),
        alarm: (time, callback) => clock.alarm(addDuration(time, lag), callback),
      },
      sender: {
        ...sender,
        send: (target, messages) => Promise.all(messages.map((each) => this.#send(target, each))),
      },
      readDeployedJobs: async () => describeJobs(this.#kinds),
    };
  }

  job(key: string): JobRow | undefined {
    return this.#listJobs().find((job) => job.key === key);
  }

  status(key: string): JobRow['status'] | undefined {
    return this.job(key)?.status;
  }

  /** Returns the rows whose partition key begins with this prefix. */
  rows(prefix: string) {
    return this.#base.store.rawRows(tables.jobs).filter(({ pk }) => String(pk).startsWith(prefix));
  }

  /** Gives one invocation of the relay a stream record for the last change of each job. */
  async relay(...keys: readonly string[]): Promise<void> {
    const Records = keys.map((key) => {
      const job = this.job(key);
      if (job === undefined) throw new Error(`job "${key}" has no visible row`);
      this.#reported.add(formatChange(job));
      const NewImage = { needsRelay: { BOOL: true }, version: { N: String(job.version) } };
      return { dynamodb: { Keys: { pk: { S: `job#${job.id}` } }, NewImage } };
    });
    await relayHandler(this.backend())({ Records }, createContext(this.#base));
  }

  /** Gives a worker the job messages of one job, or of all jobs, until none is left. */
  async work(key?: string): Promise<void> {
    const jobMessage = this.#jobMessages.find((each) => key === undefined || each.key === key);
    if (jobMessage === undefined) return;
    this.#jobMessages = this.#jobMessages.filter(({ body }) => body !== jobMessage.body);
    const observe: Backend['observe'] = ({ kind }) => {
      if (kind === 'job-claimed') this.started.push(jobMessage.key);
    };
    const handler = createHandlerOn(this.#kinds, { ...this.backend(), observe });
    const batch = createSqsEvent(createRecord('A1', { body: jobMessage.body }));
    await handler(batch, createContext(this.#base, minutes(15)));
    await this.work(key);
  }

  /** Lets the relay and the workers run until neither has anything to do. The newest job goes first, which tests the order. */
  async settle(): Promise<void> {
    for (let round = 0; round < 100; round++) {
      const job = this.#listJobs().findLast(
        (each) => each.needsRelay && !this.#reported.has(formatChange(each)),
      );
      if (job !== undefined) await this.relay(job.key);
      else if (this.#jobMessages.length > 0) await this.work();
      else return;
    }
    throw new Error('the jobs keep changing');
  }

  /** Runs the timer once it is sure to find what the relay has left. That is too early for a repair of a semaphore. */
  async runTimer(): Promise<void> {
    this.advance(minutes(4));
    await timerHandler(this.backend())({}, createContext(this.#base));
  }

  async recover(): Promise<void> {
    await this.runTimer();
    await this.settle();
  }

  /** Runs the timer at the start of an hour, when the waiting jobs are old enough for its stall check. */
  async runStallCheck(): Promise<void> {
    this.advance((hours(2) - (this.#base.clock.now() % hours(1))) as Duration);
    await timerHandler(this.backend())({}, createContext(this.#base));
  }

  async sweep(): Promise<void> {
    await sweepHandler(this.backend())({}, createContext(this.#base));
  }

  /** DynamoDB deletes the rows whose time to live passes. */
  advance(duration: Duration): void {
    const { clock, store } = this.#base;
    const end = addDuration(clock.now(), duration);
    while (clock.step(end));
    store.deleteExpired(end / 1_000);
  }

  /** Loses all job messages and stream records that are on their way. */
  loseMessages(): void {
    this.#jobMessages = [];
    for (const job of this.#listJobs()) this.#reported.add(formatChange(job));
  }

  /** Lets an action run while the next event is on its way to its target. */
  beforeNextEvent(action: () => Promise<unknown>): void {
    this.#beforeEvent = action;
  }

  async #send(target: string, { body }: OutgoingMessage): Promise<SendResult> {
    const { id, key, type } = JSON.parse(body);
    if (target === targets.events) {
      const action = this.#beforeEvent;
      this.#beforeEvent = undefined;
      await action?.();
      if (this.isEventTargetDown) return { kind: 'outage', reason: 'the target is down' };
      this.#events.set(id, `${key} ${type.split('.').at(-1)}`);
    } else if (target !== targets.wakeUps) this.#jobMessages.push({ key, body });
    return { kind: 'sent' };
  }

  #listJobs(): readonly JobRow[] {
    return this.rows('job#')
      .filter(isJobRow)
      .map((row) => parseJobRowOrThrow(row));
  }
}

const formatChange = ({ incarnation, version }: JobRow) => `${incarnation} ${version}`;
