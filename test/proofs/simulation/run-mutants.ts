// `npm run simulate -- mutants [name…]` loads lib/ with each bug of mutants.ts in turn. The simulation must catch it.
import { on } from 'node:events';
import pLimit from 'p-limit';
import { planRun } from '../../../lib/local/simulation/plan.ts';
import { runPlan } from '../../../lib/local/simulation/run.ts';
import { minSeedsForCoverage } from './coverage.ts';
import { debounceMutants } from './debounce/mutants.ts';
import { mutants } from './mutants.ts';
import { type SeedReport, startWorker } from './run-seeds.ts';
import { findTurn } from './scenario/workloads.ts';
import { type ScenarioName, scenarios } from './scenarios.ts';
import { scheduleMutants } from './schedules/mutants.ts';
import { tenantMutants } from './tenants/mutants.ts';

const lastSeed = 20_000;
const maxSeedsPerMutant = 500;
/** If fewer of the seeds that CI runs catch a mutant, a small change could hide such a bug from CI. */
const wantedCatches = 3;
const concurrency = 2;

const allNames = Object.keys(mutants);
const names = process.argv.length > 2 ? process.argv.slice(2) : allNames;
const unknownName = names.find((name) => !allNames.includes(name));
if (unknownName !== undefined) {
  console.error(`There is no mutant "${unknownName}". Choose from: ${allNames.join(', ')}`);
  process.exit(2);
}

let caught = 0;
await pLimit(concurrency).map(names, async (name) => {
  const catches = await findCatches(name);
  if (catches.length > 0) caught += 1;
  console.log(`${name}: ${formatCatches(catches)}`);
});
console.log(`\n${caught} of ${names.length} mutants were caught`);
process.exitCode = caught === names.length ? 0 : 1;

async function findCatches(mutant: string): Promise<readonly SeedReport[]> {
  const scenario = chooseScenario(mutant);
  const worker = startWorker({ scenario, seeds: selectSeeds(mutant), once: true, mutant });
  const catches: SeedReport[] = [];
  for await (const [report] of on(worker, 'message', { close: ['exit'] })) {
    if (report.violation !== undefined) catches.push(report);
    if (catches.length === wantedCatches) break;
  }
  await worker.terminate();
  for (const { seed } of catches) await checkWithoutMutant(scenario, seed);
  return catches;
}

function chooseScenario(mutant: string): ScenarioName {
  if (mutant in scheduleMutants) return 'schedules';
  if (mutant in tenantMutants) return 'tenants';
  return mutant in debounceMutants ? 'debounce' : 'mixed';
}

/** Selects the seeds of the workloads that name a mutant, or of all workloads if none does. */
function selectSeeds(mutant: string): readonly number[] {
  const seeds = Array.from({ length: lastSeed }, (_, index) => index + 1);
  const ownSeeds = seeds.filter((seed) => findTurn(seed)?.mutants.includes(mutant));
  return (ownSeeds.length > 0 ? ownSeeds : seeds).slice(0, maxSeedsPerMutant);
}

/** A seed that fails anyway would seem to catch every mutant. */
async function checkWithoutMutant(name: ScenarioName, seed: number): Promise<void> {
  const scenario = scenarios[name];
  const { violation } = await runPlan(scenario, planRun(scenario, seed));
  if (violation !== undefined)
    throw new Error(`seed ${seed} fails without a mutant, so fix that first: ${violation}`);
}

function formatCatches(catches: readonly SeedReport[]): string {
  const advice = 'so give it a better workload in its scenario’s workloads.ts';
  if (catches.length === 0) return `SURVIVED, ${advice}`;
  const seeds = catches.map(({ seed }) => seed);
  const isRare = seeds.filter((seed) => seed <= minSeedsForCoverage).length < wantedCatches;
  return `seeds ${seeds.join(', ')}${isRare ? ` (RARE, ${advice})` : ''}: ${catches[0]?.violation}`;
}
