// `npm run simulate` runs one of scenarios.ts under random faults. docs/contributing/testing.md says when to run it.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { formatDiagram, formatTrace } from '../../../lib/local/simulation/format-trace.ts';
import { type Plan, planRun } from '../../../lib/local/simulation/plan.ts';
import { formatFault } from '../../../lib/local/simulation/planned-fault.ts';
import { runPlan } from '../../../lib/local/simulation/run.ts';
import { shrinkPlan } from '../../../lib/local/simulation/simulate.ts';
import {
  type Counts,
  findNeedlessExemptions,
  findRareCases,
  findUncoveredCases,
  formatCounts,
  minSeedsByScenario,
} from './coverage.ts';
import { type Flags, parseFlags } from './flags.ts';
import { type Report, runSeeds } from './run-seeds.ts';
import { runPlanTwice } from './run-twice.ts';
import { type ScenarioName, scenarios } from './scenarios.ts';

const reportFolder = 'reports/simulation';
const maxFailuresShown = 3;
const seedsPerProgressLine = 5_000;

try {
  const flags = parseFlags(process.argv.slice(2));
  process.exitCode = (await simulate(flags)) ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  console.error('See npm run simulate -- faults --help');
  process.exitCode = 2;
}

/** Returns whether all checks passed. */
function simulate(flags: Flags): Promise<boolean> {
  const { seed, plan } = flags;
  const scenario = scenarios[flags.scenario];
  if (seed !== undefined) return simulatePlan(`seed-${seed}`, planRun(scenario, seed), flags);
  if (plan !== undefined)
    return simulatePlan('plan', JSON.parse(readFileSync(plan, 'utf8')), flags);
  return simulateSeeds(flags);
}

async function simulatePlan(name: string, plan: Plan<unknown>, flags: Flags): Promise<boolean> {
  const { violation, lines } = await runPlanTwice(scenarios[flags.scenario], plan);
  if (violation !== undefined) {
    console.log(`${name} failed: ${violation}`);
    await shrinkAndSave(name, plan, flags);
    return false;
  }
  if (flags.trace) console.log(formatTrace(lines));
  console.log(`${name} passed, with a trace of ${lines.length} lines`);
  return true;
}

async function simulateSeeds(flags: Flags): Promise<boolean> {
  const { seeds, failures, counts, seedCounts } = await runSeeds(flags, printProgress);
  if (!flags.bail) console.log(formatCounts(counts));
  const isCovered = flags.bail || checkCoverage(flags.scenario, seeds, seedCounts);
  console.log(
    `\n${seeds} of ${flags.seeds} seeds, each run ${flags.once ? 'once' : 'twice'}, in ${formatRunTime()}: ${failures.length} violations`,
  );
  for (const { seed, violation } of failures.slice(0, maxFailuresShown)) {
    console.log(`\nseed ${seed} failed: ${violation}`);
    if (!flags.bail)
      await shrinkAndSave(`seed-${seed}`, planRun(scenarios[flags.scenario], seed), flags);
  }
  return failures.length === 0 && isCovered;
}

/** Names the failed seeds early, so that a long run is useful even if it is interrupted. */
function printProgress({ seeds, failures }: Report): void {
  if (seeds % seedsPerProgressLine !== 0) return;
  const failedSeeds = failures.map(({ seed }) => seed).join(', ') || 'none';
  console.log(`${seeds} seeds after ${formatRunTime()}. Failed seeds: ${failedSeeds}`);
}

function checkCoverage(scenario: ScenarioName, seeds: number, seedCounts: Counts): boolean {
  if (seeds < minSeedsByScenario[scenario]) {
    console.log(`\nCoverage is only checked with ${minSeedsByScenario[scenario]} seeds or more.`);
    return true;
  }
  const needless = findNeedlessExemptions(seedCounts, scenario);
  if (needless.length > 0)
    console.log(`\nReached, although listed in covered-by-tests.ts: ${needless.join(', ')}`);
  const rare = findRareCases(seedCounts, scenario).map((name) => `${name} (${seedCounts[name]})`);
  if (rare.length > 0)
    console.log(`\nReached by few seeds, so give them a workload: ${rare.join(', ')}`);
  const uncovered = findUncoveredCases(seedCounts, scenario);
  if (uncovered.length === 0) return true;
  console.log(`\nNEVER REACHED: ${uncovered.join(', ')}`);
  console.log('Extend the scenario, or name a test in test/proofs/simulation/covered-by-tests.ts.');
  return false;
}

function formatRunTime(): string {
  const { user, system } = process.cpuUsage();
  return `${process.uptime().toFixed(1)} s (${((user + system) / 1e6).toFixed(1)} s of CPU time)`;
}

/** Prints the smallest plan that still fails, and saves it with its sequence diagram. */
async function shrinkAndSave(
  name: string,
  failingPlan: Plan<unknown>,
  flags: Flags,
): Promise<void> {
  const scenario = scenarios[flags.scenario];
  const plan = await shrinkPlan(scenario, failingPlan);
  const { actions, faults } = plan;
  const { violation = 'its two runs differ', lines } = await runPlan(scenario, plan);
  if (flags.trace) console.log(formatTrace(lines));
  console.log(`Shrunk to ${actions.length} actions and ${faults.length} faults: ${violation}`);
  for (const action of actions) console.log(`  action: ${scenario.formatAction(action)}`);
  for (const fault of faults) console.log(`  fault: ${formatFault(fault)}`);

  const path = `${reportFolder}/${name}`;
  mkdirSync(reportFolder, { recursive: true });
  writeFileSync(`${path}.mmd`, `${formatDiagram(lines)}\n`);
  writeFileSync(`${path}.json`, `${JSON.stringify(plan, undefined, 2)}\n`);
  console.log(`Sequence diagram: ${path}.mmd, plan: ${path}.json`);
}
