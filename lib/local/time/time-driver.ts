import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import { isMainThread } from 'node:worker_threads';
import {
  addDuration,
  type Duration,
  type Instant,
  milliseconds,
  seconds,
} from '../../core/time.ts';
import type { VirtualClock } from './virtual-clock.ts';

/** Rises with every step of any sandbox. When it stops rising, all handlers are waiting. */
export interface ActivityCounter {
  count: number;
  /** How often the driver's wait for a handler has timed out. A new invocation resets it, and so does advancing the time. */
  timedOutWaits?: number;
}

/** What the driver knows of the user's SQL database. */
export interface DatabaseWatch {
  /** Waits until the workers' statements have ended, so that no time passes during them. Returns whether it had to. */
  waitForStatements(): Promise<boolean>;
  /** Whether a transaction waits for the clock. It may hold the lock or the only connection that the others need. */
  isStalled(): boolean;
}

/** How much real time a handler gets for its next step. An open resource is a file, a socket or a timer. */
const maxWait = {
  withOpenResource: seconds(30),
  afterManyHangs: milliseconds(40),
  otherwise: milliseconds(150),
} as const;

/**
 * The pause between two checks grows to this. Waking up takes CPU time that we can't tell from that of the thread pool.
 * With a check in every millisecond, a handler that hangs would seem to compute on a slow machine.
 */
const longestPause = milliseconds(10);

/** If Node's thread pool has computed for this long, a handler is probably waiting for it, and gets more time. */
const noticeablePoolTime = milliseconds(5);

/**
 * After this many timeouts, the driver stops waiting for the busy handlers. Otherwise it would wait before every alarm,
 * and thousands of them can fire while a handler hangs in a container.
 */
const maxTimedOutWaits = 3;

/**
 * A handler that always hangs is tried about 50 times in its first hour, and full waits would take half a minute. So after
 * this many timeouts in one `advance` or `runUntilIdle`, each invocation gets only one short wait.
 */
const manyHangs = 6;

/**
 * Advances a virtual clock, but only while no handler can make progress without it.
 *
 * It waits in real time for handlers that compute or use the disk or the network. It does not wait for handlers that
 * sleep on the virtual clock, are frozen, or hang. Node.js doesn't say what a promise waits for, so we look for signs
 * of work. Say a test advances by an hour while its job is at one of these lines:
 *
 * - `await fetch(…)`: a socket is open, so we wait for up to 30 seconds. Otherwise the job would time out at once.
 * - `await gzip(…)`: nothing is open, but Node's thread pool uses the CPU. We wait for as long as it does.
 * - `await new Promise(() => {})`, by which the test plays a partner that hangs: there is no sign of work. After 150 ms
 *   the hour passes, and the job times out. Jest's own timers must not count as a sign, or this would take 30 seconds.
 */
export class TimeDriver {
  readonly #clock: VirtualClock;
  readonly #activity: ActivityCounter;
  readonly #isBusy: () => boolean;
  readonly #database: DatabaseWatch | undefined;
  /** How many open resources belong to other code. Timers are not counted, because they can end at any moment. */
  #unrelatedResources = countFilesAndSockets();
  readonly #timersOfJest = countTimersOfJest();
  #hangs = 0;

  constructor(
    clock: VirtualClock,
    activity: ActivityCounter,
    isBusy: (hasOpenResource: boolean) => boolean,
    database?: DatabaseWatch,
  ) {
    this.#database = database;
    this.#clock = clock;
    this.#activity = activity;
    // A pool keeps its sockets open. With a database, a new one therefore doesn't show that a handler waits for it.
    this.#isBusy = () =>
      isBusy(database === undefined && countFilesAndSockets() > this.#unrelatedResources);
  }

  /** Waits in full again, because the test may have mended what hung. */
  forgetHangs(): void {
    this.#activity.timedOutWaits = 0;
    this.#hangs = 0;
  }

  async advance(duration: Duration): Promise<void> {
    this.forgetHangs();
    const end = addDuration(this.#clock.now(), duration);
    do await this.waitForHandlers();
    while (this.#clock.step(end));
    await this.waitForHandlers();
  }

  /** Fires the next alarm. If none is due by `limit`, it advances to `limit` and returns false. */
  async advanceToNextAlarm(limit: Instant): Promise<boolean> {
    await this.waitForHandlers();
    return this.#clock.step(limit);
  }

  /** Waits until the handlers have done all that they can do at the current virtual time. */
  async waitForHandlers(): Promise<void> {
    do await this.#drainEventLoop();
    while (
      (await this.#database?.waitForStatements()) ||
      (this.#isBusy() && (await this.#waitForProgress()))
    );
  }

  async #drainEventLoop(): Promise<void> {
    let countBefore: number;
    do {
      countBefore = this.#activity.count;
      await hostTimers.yieldToEventLoop();
      await hostTimers.yieldToEventLoop();
    } while (countBefore !== this.#activity.count);
  }

  /** Returns false if no busy handler makes a step within {@link maxWait}. */
  async #waitForProgress(): Promise<boolean> {
    const countBefore = this.#activity.count;
    const measureQuietTime = watchThreadPool();
    const { timedOutWaits = 0 } = this.#activity;
    if (this.#hasGivenUp(timedOutWaits)) return false;
    for (let pause = 1; ; pause = Math.min(pause + 1, longestPause)) {
      await hostTimers.sleepBriefly(pause);
      if (this.#activity.count !== countBefore || !this.#isBusy()) return true;
      const resources = listActiveResources().length - this.#timersOfJest;
      if (measureQuietTime(pause) <= this.#chooseMaxWait(resources)) continue;
      // Waiting for these resources did not help, so they are ignored from now on.
      this.#unrelatedResources = Math.max(this.#unrelatedResources, resources);
      this.#activity.timedOutWaits = timedOutWaits + 1;
      if (!this.#database?.isStalled()) this.#hangs += 1;
      return false;
    }
  }

  #hasGivenUp(timedOutWaits: number): boolean {
    const allowedWaits = this.#hangs < manyHangs ? maxTimedOutWaits : 1;
    return timedOutWaits >= allowedWaits && countFilesAndSockets() <= this.#unrelatedResources;
  }

  #chooseMaxWait(resources: number): Duration {
    if (this.#database?.isStalled()) return maxWait.otherwise;
    if (resources > this.#unrelatedResources) return maxWait.withOpenResource;
    return this.#hangs < manyHangs ? maxWait.otherwise : maxWait.afterManyHangs;
  }
}

/**
 * Returns a function to call after each pause. It says for how many milliseconds the thread pool has not computed.
 *
 * It adds up the pauses as they were planned. On a loaded machine the whole process can stand still for longer than
 * {@link maxWait}, and a handler that got no CPU must not pass for one that hangs.
 */
function watchThreadPool(): (pause: number) => number {
  const start = hostTimers.now();
  let lowestPoolTime = measureThreadPool();
  let quietTime = 0;
  return (pause) => {
    const now = hostTimers.now();
    const poolTime = measureThreadPool();
    quietTime += pause;
    lowestPoolTime = Math.min(lowestPoolTime, poolTime);
    if (poolTime - lowestPoolTime > noticeablePoolTime && now - start < maxWait.withOpenResource) {
      lowestPoolTime = poolTime;
      quietTime = 0;
    }
    return quietTime;
  };
}

/**
 * Returns about how many milliseconds other threads have computed. Node.js lists no resource for `gzip` or `pbkdf2`.
 * The result drops whenever the main thread has to wait for a CPU, so only a rise means something.
 *
 * In a worker thread it is always 0, because other tests may run in the same process.
 */
function measureThreadPool(): number {
  if (!isMainThread) return 0;
  const { user, system } = process.cpuUsage();
  // `eventLoopUtilization` would give the same, but it reads a clock that fake timers replace.
  const mainThreadTime = hostTimers.now() - performance.nodeTiming.idleTime;
  return (user + system) / 1000 - mainThreadTime;
}

function countFilesAndSockets(): number {
  return listActiveResources().filter((kind) => kind !== 'Timeout').length;
}

/** Leaves out the servers that listen, because a handler can only wait for one of their connections. */
function listActiveResources(): readonly string[] {
  return process.getActiveResourcesInfo().filter((kind) => kind !== 'TCPServerWrap');
}

/**
 * While a test runs, Jest has a timer for its timeout, and one for the reporter if that is in the same process. If we
 * took them for timers of a handler, a mock that never settles would cost the longer {@link maxWait}.
 */
function countTimersOfJest(): number {
  // biome-ignore lint/style/noProcessEnv: this is no setting. Jest sets it in every test.
  if (process.env['JEST_WORKER_ID'] === undefined) return 0;
  return Math.min(2, listActiveResources().length - countFilesAndSockets());
}

/** Whether the process is waiting for the file system or a DNS lookup. Such requests always end by themselves. */
export function hasPendingIo(): boolean {
  return process.getActiveResourcesInfo().some((kind) => kind.includes('Req'));
}

const { setImmediate, setTimeout } = timers;

/**
 * The real timers, so that a test's fake ones can't block the driver. A test runner may have replaced the globals before
 * this module loads, and some replace those of `node:timers` afterwards.
 */
export const hostTimers = {
  now: performance.now.bind(performance) as () => number,
  yieldToEventLoop: (): Promise<void> => new Promise((resolve) => setImmediate(resolve)),
  sleepBriefly: (pause = 1): Promise<void> => new Promise((resolve) => setTimeout(resolve, pause)),
};
