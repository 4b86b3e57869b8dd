/*
 * Runs the real handler of the function `schedules` in a model of Lambda that has a limited CPU.
 *
 * In `startLocal`, code takes no simulated time, so one invocation could submit any number of runs. Here each sandbox
 * has a CPU that does one piece of work at a time, and a request is sent only when the work before it is done.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import type { SQSEvent } from 'aws-lambda';
import { Cron } from 'croner';
import type { Job } from 'lanekeeper';
import type { Backend } from '../../lib/core/ports/backend.ts';
import type { TelemetryEvent } from '../../lib/core/telemetry/telemetry-event.ts';
import { addDuration, elapsed, milliseconds } from '../../lib/core/time.ts';
import { jobDurations } from '../../lib/jobs/constants.ts';
import { scheduleHandler } from '../../lib/jobs/schedules/schedule-handler.ts';
import { schedulesMapping } from '../../lib/plan/built-ins.ts';
import { createLambdaContext } from '../../lib/worker/lambda-protocol.ts';
import { countSends, type Deployment } from '../usage.ts';

/** The function's deployed memory (plan/built-ins.ts). Lambda gives a function a whole core at 1,769 MB. */
const megabytes = 256;
const cpuShare = megabytes / 1_769;

/** Milliseconds of a whole core. The cold start is that of a job in docs/reference/performance.md. */
const cpuTimes = { coldStart: 418, request: 0.63, indexEntry: 0.01, cron: 0.25 } as const;

/** Lambda's SQS poller starts with five invocations at a time, and adds up to 300 a minute. */
const poller = { initial: 5, addedPerSecond: 5 } as const;

interface Sandbox {
  readonly handler: ReturnType<typeof scheduleHandler>;
  /** When the CPU will have done the work that it has been given. */
  busyUntil: number;
}

export class SchedulesFunction {
  /** The invocations' errors and timeouts, and the telemetry events that show trouble. */
  readonly problems = new Set<string>();
  cronEvaluations = 0;
  readonly #local: Deployment;
  readonly #jobs: readonly Job[];
  readonly #current = new AsyncLocalStorage<Sandbox>();
  readonly #freeSandboxes: Sandbox[] = [];
  readonly #nextRun = Cron.prototype.nextRun;
  #firstMessageAt: number | undefined;
  #runningBatches = 0;

  constructor(local: Deployment, jobs: readonly Job[]) {
    this.#local = local;
    this.#jobs = jobs;
    this.#watchCron();
  }

  /** Invokes the function as its rule does every minute. */
  tick(): void {
    void this.#run({});
  }

  /** Invokes the function for its queue, with the two requests that receive and delete the batch. */
  async invoke(event: SQSEvent): Promise<void> {
    this.#firstMessageAt ??= this.#local.clock.now();
    this.#local.counters.queueRequests += 2;
    this.#runningBatches += 1;
    await this.#waitForNetwork();
    await this.#run(event);
    await this.#waitForNetwork();
    this.#runningBatches -= 1;
  }

  /** Returns how many more batches the poller may start. */
  freeWorkers(): number {
    const now = this.#local.clock.now();
    const seconds = Math.floor((now - (this.#firstMessageAt ?? now)) / 1_000);
    const allowed = poller.initial + poller.addedPerSecond * seconds;
    return Math.min(allowed, schedulesMapping.maximumConcurrency) - this.#runningBatches;
  }

  close(): void {
    Cron.prototype.nextRun = this.#nextRun;
  }

  /** Charges each evaluation to the calling sandbox. We cache the results, which only saves real time. */
  #watchCron(): void {
    const results = new Map<string, Date | null>();
    const evaluate = (cron: Cron, after: Parameters<Cron['nextRun']>[0]) => {
      if (this.#current.getStore()) this.cronEvaluations += 1;
      this.#useCpu(cpuTimes.cron);
      const key = `${cron.getPattern()} ${cron.options.timezone} ${Number(after)}`;
      const result = results.get(key) ?? this.#nextRun.call(cron, after);
      results.set(key, result);
      return result;
    };
    Cron.prototype.nextRun = function (after) {
      return evaluate(this, after);
    };
  }

  async #run(event: Partial<SQSEvent>): Promise<void> {
    const { counters, parts } = this.#local;
    const { clock } = parts;
    const startedAt = clock.now();
    const deadline = addDuration(startedAt, jobDurations.timerTimeout);
    const names = { functionName: 'schedules', requestId: 'request', logStreamName: 'local' };
    const context = createLambdaContext(names, () => elapsed(clock.now(), deadline));
    const sandbox = this.#freeSandboxes.pop() ?? this.#startSandbox();
    await this.#current.run(sandbox, async () => {
      await this.#waitForCpu();
      await sandbox.handler(event, context).catch((error) => this.problems.add(String(error)));
      await this.#waitForCpu();
    });
    if (clock.now() > deadline) this.problems.add('an invocation timed out');
    counters.invocations += 1;
    counters.gigabyteSeconds += ((megabytes / 1_024) * (clock.now() - startedAt)) / 1_000;
    this.#freeSandboxes.push(sandbox);
  }

  #startSandbox(): Sandbox {
    return {
      handler: scheduleHandler(this.#createBackend(), { jobs: this.#jobs }),
      busyUntil: this.#local.clock.now() + cpuTimes.coldStart / cpuShare,
    };
  }

  #createBackend(): Backend {
    const { counters, parts } = this.#local;
    const { store, clock } = parts;
    const { sender } = countSends(parts.backend, counters);
    const request = async <T>(send: () => Promise<T>): Promise<T> => {
      this.#useCpu(cpuTimes.request);
      await this.#waitForCpu();
      await this.#waitForNetwork();
      return send();
    };
    const parseEntry = () => this.#useCpu(cpuTimes.indexEntry);
    return {
      ...parts.backend,
      clock,
      observe: (event) => this.#observe(event),
      store: {
        knows: (table) => store.knows(table),
        scan: (table) => store.scan(table),
        read: (table, key) => request(() => store.read(table, key)),
        commit: (writes, scope) => request(() => store.commit(writes, scope)),
        async *query(table, query) {
          const { pageSize = Number.POSITIVE_INFINITY } = query;
          let count = 0;
          await request(async () => {});
          for await (const entry of store.query(table, query)) {
            parseEntry();
            yield entry;
            if (++count % pageSize === 0) await request(async () => {});
          }
        },
      },
      sender: {
        knows: (target) => sender.knows(target),
        send: (target, messages, scope) => request(() => sender.send(target, messages, scope)),
        countMessages(target) {
          counters.queueRequests += 1;
          return request(() => sender.countMessages(target));
        },
      },
    };
  }

  #observe({ kind }: TelemetryEvent): void {
    if (['timer-failed', 'scheduled-runs-skipped', 'engine-late'].includes(kind))
      this.problems.add(`the function reported ${kind}`);
  }

  #useCpu(time: number): void {
    const sandbox = this.#current.getStore();
    if (sandbox)
      sandbox.busyUntil = Math.max(sandbox.busyUntil, this.#local.clock.now()) + time / cpuShare;
  }

  async #waitForCpu(): Promise<void> {
    const { clock } = this.#local.parts;
    const time = (this.#current.getStore()?.busyUntil ?? 0) - clock.now();
    if (time > 0) await clock.sleep(milliseconds(Math.ceil(time)));
  }

  #waitForNetwork(): Promise<void> {
    const { clock, random } = this.#local.parts;
    return clock.sleep(milliseconds(5 + Math.floor(11 * random.fraction())));
  }
}
