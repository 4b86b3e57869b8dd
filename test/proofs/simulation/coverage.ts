import { allFaults } from '../../../lib/local/simulation/simulate.ts';
import { debounceCases } from './checkers/check-debounce.ts';
import { scheduleCases } from './checkers/check-schedules.ts';
import { tenantCases } from './checkers/check-tenants.ts';
import { coveredByTests } from './covered-by-tests.ts';
import { listSourceCounters } from './instrument.ts';
import { type ScenarioName, scenarios } from './scenarios.ts';
import { scenarioCases } from './tenants/inspector.ts';

/** How often each case occurred, by names such as `fault crash` or `guard version`. */
export type Counts = Readonly<Record<string, number>>;

/** Shorter runs may miss a rare case by chance, so their coverage is not checked. */
export const minSeedsForCoverage = 2_000;

/** The other scenarios have fewer cases to reach. */
export const minSeedsByScenario = {
  mixed: minSeedsForCoverage,
  debounce: 1_000,
  tenants: 500,
  schedules: 500,
};

const responses = [
  'commit committed',
  'commit refused',
  'create created',
  'create taken',
  'send sent',
  'send outage',
  'send refused',
  'visibility hidden',
  'visibility lost',
];

/** Lists every fault, response, guard and result kind. */
export function listCases(): readonly string[] {
  return [
    ...allFaults.map((fault) => `fault ${fault}`),
    ...responses.map((response) => `response ${response}`),
    ...listSourceCounters(),
  ];
}

const isDebounceCase = (name: string): boolean =>
  /^(result jobs\/debounce\/|guard (newest-job|not-overtaken)$)/.test(name);

const isTenantCase = (name: string): boolean =>
  /^result jobs\/(tenants\/|client\/cancel-group |handler\/run-job cancelled$)/.test(name) ||
  name === 'guard bookmark-behind';

const isScheduleCase = (name: string): boolean =>
  name.startsWith('result jobs/schedules/due-schedules ') || name === 'guard schedule-unchanged';

/** For each scenario but `mixed`, the cases in the source that only it can reach, and the cases that it counts. */
const ownCases = {
  debounce: { isOwnCase: isDebounceCase, counted: debounceCases },
  tenants: { isOwnCase: isTenantCase, counted: [...tenantCases, ...scenarioCases] },
  schedules: {
    isOwnCase: isScheduleCase,
    counted: [...scheduleCases, 'seeds-across-clock-change'],
  },
};

/** Lists the cases that a scenario is meant to reach. */
function listCasesOf(scenario: ScenarioName): readonly string[] {
  if (scenario === 'mixed')
    return listCases().filter(
      (name) => !Object.values(ownCases).some(({ isOwnCase }) => isOwnCase(name)),
    );
  const { isOwnCase, counted } = ownCases[scenario];
  const faults = scenarios[scenario].faults.map((fault) => `fault ${fault}`);
  return [
    ...listCases().filter((name) => isOwnCase(name) || faults.includes(name)),
    ...counted.map((name) => `${scenario} ${name}`),
  ];
}

/** Finds the cases that no seed reached and that no test is listed for. */
export function findUncoveredCases(counts: Counts, scenario: ScenarioName): readonly string[] {
  return listCasesOf(scenario).filter((name) => !counts[name] && !(name in coveredByTests));
}

/** If a case is expected in this many seeds, other seeds miss it once in 20,000 runs. */
const minSeedsPerCase = 10;

/** These are created when the scenario is loaded, so they count only for the first seed. */
const definitions = [
  'result queues/consumers/delta-projection delta',
  'result queues/consumers/snapshot-projection snapshot',
];

/** Finds the cases that so few seeds reached that any change to the plans could lose them. */
export function findRareCases(seedCounts: Counts, scenario: ScenarioName): readonly string[] {
  return listCasesOf(scenario)
    .filter((name) => !(name in coveredByTests) && !definitions.includes(name))
    .filter((name) => seedCounts[name] && seedCounts[name] < minSeedsPerCase);
}

/** Finds the cases that a test is listed for, although enough seeds reached them. */
export function findNeedlessExemptions(
  seedCounts: Counts,
  scenario: ScenarioName,
): readonly string[] {
  return listCasesOf(scenario).filter(
    (name) => name in coveredByTests && (seedCounts[name] ?? 0) >= minSeedsPerCase,
  );
}

const headings = {
  fault: 'Triggered faults',
  response: 'Responses of services',
  guard: 'Guards that refused a write',
  telemetry: 'Telemetry events',
  debounce: 'Debouncing',
  tenants: 'Tenants',
  schedules: 'Dynamic schedules',
};

const lineWidth = 110;

export function formatCounts(counts: Counts): string {
  const results = Object.keys(counts).filter((name) => name.startsWith('result '));
  const modules = [...new Set(results.map((name) => name.split(' ')[1]))].sort();
  return [
    ...Object.entries(headings).flatMap(([prefix, heading]) => {
      const lines = wrapLines(formatEntries(counts, `${prefix} `));
      return lines.length > 0 ? [`${heading}:`, ...lines] : [];
    }),
    'Result kinds by module (a seed that runs twice counts twice):',
    ...wrapLines(
      modules.map((name) => `${name}: ${formatEntries(counts, `result ${name} `).join(', ')}`),
    ),
  ].join('\n');
}

function formatEntries(counts: Counts, prefix: string): readonly string[] {
  return Object.entries(counts)
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, count]) => `${name.slice(prefix.length)} ${count.toLocaleString('en')}`)
    .sort();
}

function wrapLines(entries: readonly string[]): readonly string[] {
  const lines: string[] = [];
  for (const entry of entries) {
    const extendedLine = `${lines.at(-1)} · ${entry}`;
    if (lines.length > 0 && extendedLine.length <= lineWidth)
      lines[lines.length - 1] = extendedLine;
    else lines.push(`  ${entry}`);
  }
  return lines;
}
