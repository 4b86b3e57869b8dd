import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Flags } from './flags.ts';
import type { ScenarioName } from './scenarios.ts';

/** The results of some seeds. */
export interface Report {
  seeds: number;
  readonly failures: { readonly seed: number; readonly violation: string }[];
  readonly counts: Record<string, number>;
  /** How many seeds reached each case. */
  readonly seedCounts: Record<string, number>;
}

export interface SeedReport {
  readonly seed: number;
  readonly violation: string | undefined;
  readonly counts: ReadonlyMap<string, number>;
}

/** The seeds of one thread. */
export interface WorkerTask {
  readonly scenario: ScenarioName;
  readonly seeds: readonly number[];
  /** Whether each seed runs once instead of twice. */
  readonly once: boolean;
  /** The name of a bug to put into the code. */
  readonly mutant?: string;
}

/** Runs seeds on several threads, and calls `onProgress` after each seed. */
export async function runSeeds(flags: Flags, onProgress: (total: Report) => void): Promise<Report> {
  const total: Report = { seeds: 0, failures: [], counts: {}, seedCounts: {} };
  const { scenario, first, threads } = flags;
  const seeds = Array.from({ length: flags.seeds }, (_, index) => first + index);
  const workers = Array.from({ length: threads }, (_, index) =>
    startWorker({
      scenario,
      seeds: seeds.filter((seed) => seed % threads === index),
      once: flags.once,
    }),
  );
  for (const worker of workers)
    worker.on('message', (report: SeedReport) => {
      addReport(total, report);
      onProgress(total);
      if (flags.bail && total.failures.length > 0) void worker.terminate();
    });
  await Promise.all(workers.map((worker) => once(worker, 'exit')));
  total.failures.sort((a, b) => a.seed - b.seed);
  return total;
}

export function startWorker(workerData: WorkerTask): Worker {
  return new Worker(new URL('./worker.ts', import.meta.url), { workerData });
}

function addReport(total: Report, { seed, violation, counts }: SeedReport): void {
  total.seeds += 1;
  if (violation !== undefined) total.failures.push({ seed, violation });
  for (const [name, count] of counts) {
    total.counts[name] = (total.counts[name] ?? 0) + count;
    total.seedCounts[name] = (total.seedCounts[name] ?? 0) + 1;
  }
}
