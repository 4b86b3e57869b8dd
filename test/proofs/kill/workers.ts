import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { seconds } from '../../../lib/core/time.ts';

export const leaseDuration = seconds(6);
export const reportDescriptor = 3;

/** Long enough for the lease to expire, and for another worker to retry the job. */
const freezeTime = seconds(15);

export const signals = ['SIGKILL', 'SIGTERM', 'SIGSTOP'] as const;
export type Signal = (typeof signals)[number];

/** `id` is that of a job, except in the report of an event. */
export type Report = { readonly id: string } & (
  | { readonly kind: 'started'; readonly generation: number; readonly time: number }
  | { readonly kind: 'job-message' | 'returned' | 'event' }
);

export interface Fault {
  readonly signal: Signal;
  readonly time: number;
  /** The generation of each job that the worker was running, by job id. */
  readonly attempts: ReadonlyMap<string, number>;
}

interface Worker {
  readonly child: ChildProcess;
  readonly attempts: Map<string, number>;
  /** A worker counts as running from its first message on. */
  state: 'starting' | 'running' | Signal;
}

/** Keeps three worker processes running, sends them signals, and collects their reports. */
export class Workers {
  readonly reports: Report[] = [];
  readonly faults: Fault[] = [];
  readonly wrongExits: string[] = [];
  readonly #workers = new Set<Worker>();
  readonly #freezes: Promise<void>[] = [];
  readonly #queueUrls: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  #isStopped = false;

  constructor(queueUrls: readonly string[], env: NodeJS.ProcessEnv) {
    this.#queueUrls = queueUrls;
    this.#env = env;
    for (let count = 0; count < 3; count++) this.#start();
  }

  /** Sends the signal to a random worker. Returns false if none is suitable. */
  trySignal(signal: Signal, mustBeBusy: boolean): boolean {
    const suitableWorkers = [...this.#workers].filter(
      ({ state, attempts }) => state === 'running' && (attempts.size > 0 || !mustBeBusy),
    );
    const worker = suitableWorkers[Math.floor(Math.random() * suitableWorkers.length)];
    if (worker === undefined) return false;
    this.faults.push({ signal, time: Date.now(), attempts: new Map(worker.attempts) });
    worker.state = signal;
    worker.child.kill(signal);
    if (signal === 'SIGSTOP') this.#freezes.push(thawLater(worker));
    return true;
  }

  /** Lets frozen workers wake up and try their writes, and then shuts all workers down. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#freezes);
    await Promise.all([...this.#workers].map(stopWorker));
  }

  #start(): void {
    const child = fork(new URL('worker-main.ts', import.meta.url), this.#queueUrls, {
      env: this.#env,
      stdio: ['ignore', 'ignore', 'inherit', 'pipe', 'ipc'],
    });
    const worker: Worker = { child, attempts: new Map(), state: 'starting' };
    this.#workers.add(worker);
    createInterface({ input: child.stdio[reportDescriptor] as Readable }).on('line', (line) => {
      const report: Report = JSON.parse(line);
      this.reports.push(report);
      if (worker.state === 'starting') worker.state = 'running';
      if (report.kind === 'started') worker.attempts.set(report.id, report.generation);
      if (report.kind === 'returned') worker.attempts.delete(report.id);
    });
    child.once('close', (code, signal) => {
      const { state } = worker;
      // On a busy machine, the first request of a worker can time out, which ends its start.
      const isExpected =
        state === 'starting' || state === 'SIGKILL' || (state === 'SIGTERM' && code === 0);
      if (!isExpected) this.wrongExits.push(`a worker (${state}) ended with ${signal ?? code}`);
      this.#workers.delete(worker);
      if (!this.#isStopped) this.#start();
    });
  }
}

async function thawLater(worker: Worker): Promise<void> {
  await sleep(freezeTime);
  worker.child.kill('SIGCONT');
  // The next signal must not keep its old attempts from trying their writes.
  await sleep(2_000);
  worker.state = 'running';
}

async function stopWorker(worker: Worker): Promise<void> {
  const { child, state } = worker;
  if (state === 'starting' || state === 'running') {
    worker.state = state === 'running' ? 'SIGTERM' : 'SIGKILL';
    child.kill(worker.state);
  }
  const timer = setTimeout(() => child.kill('SIGKILL'), seconds(60));
  await once(child, 'close');
  clearTimeout(timer);
}
