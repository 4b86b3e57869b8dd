// A worker thread of run-seeds.ts. It runs its share of the seeds and posts a report after each one.
import { parentPort, workerData } from 'node:worker_threads';
import { installMutant } from './mutants.ts';
import type { SeedReport, WorkerTask } from './run-seeds.ts';

const { scenario: name, seeds, once, mutant } = workerData as WorkerTask;
if (mutant !== undefined) installMutant(mutant);
// Instrumenting loads the TypeScript compiler, which takes longer than catching most mutants.
const resultCounts =
  mutant === undefined
    ? (await import('./instrument.ts')).instrumentResults()
    : new Map<string, number>();
// Static imports would load lib/ before it can be instrumented.
const { planRun } = await import('../../../lib/local/simulation/plan.ts');
const { runPlan } = await import('../../../lib/local/simulation/run.ts');
const { runPlanTwice } = await import('./run-twice.ts');
const scenario = (await import('./scenarios.ts')).scenarios[name];

const run = once ? runPlan : runPlanTwice;

for (const seed of seeds) {
  const { violation, counts } = await run(scenario, planRun(scenario, seed));
  const report: SeedReport = { seed, violation, counts: new Map([...counts, ...resultCounts]) };
  parentPort?.postMessage(report);
  resultCounts.clear();
}
