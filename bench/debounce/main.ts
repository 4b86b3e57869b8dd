// `npm run bench -- debounce`: compares the `debounce` setting with a job that debounces by hand. It fails if a
// debounced burst doesn't run exactly once at its newest version, or if a submission costs more in a larger burst.
import { exitWithError, showProgress } from '../../scripts/process.ts';
import { roundTo, sum } from '../measure.ts';
import type { ContestantName } from './contestants.ts';
import { type Burst, type BurstResult, runBurst } from './run-burst.ts';

const sizes = [1, 4, 40, 400];
const seeds = [1, 2, 3, 4, 5];

/** The order of the versions decides which writes are needed, so the costs of two bursts differ a little by chance. */
const tolerance = 1.05;

console.log(`Means of ${seeds.length} shuffled bursts, with a quiet time of 60 s. They run in memory, where a request takes 10 ms.
Write units and requests are those of DynamoDB, for each submission. The write units include the indexes.`);

const problems: string[] = [];
for (const arrival of ['a second apart', 'simultaneous'] as const) {
  const debounced = await measureSizes('debounce', arrival);
  const byHand = await measureSizes('by hand', arrival);
  console.log(`\nSubmissions that are ${arrival}, by the size of the burst`);
  console.table({ ...buildRows('debounce', debounced), ...buildRows('by hand', byHand) });
  problems.push(...findProblems(debounced).map((problem) => `${arrival}: ${problem}`));
}
if (problems.length > 0) exitWithError(problems.join('\n'));

/** The bursts of one size, with one result for each seed. */
interface Series {
  readonly size: number;
  readonly results: readonly BurstResult[];
}

function measureSizes(name: ContestantName, arrival: Burst['arrival']): Promise<Series[]> {
  return showProgress(`measuring ${name}, ${arrival}`, async () => {
    const all: Series[] = [];
    for (const size of sizes) {
      const results: BurstResult[] = [];
      for (const seed of seeds) results.push(await runBurst(name, { size, arrival, seed }));
      all.push({ size, results });
    }
    return all;
  });
}

function buildRows(name: ContestantName, all: readonly Series[]): object {
  const buildRow = ({ results }: Series) => ({
    'write units': average(results, 'writeUnits'),
    requests: average(results, 'requests'),
    runs: average(results, 'runs'),
    'until the run (s)': average(results, 'delay'),
  });
  return Object.fromEntries(all.map((series) => [`${name}, ${series.size}`, buildRow(series)]));
}

function findProblems(all: readonly Series[]): readonly string[] {
  const found: string[] = [];
  for (const [index, { size, results }] of all.entries()) {
    if (results.some(({ runs, endsAtNewest }) => runs !== 1 || !endsAtNewest))
      found.push(`a burst of ${size} didn't run exactly once, at its newest version`);
    for (const cost of ['writeUnits', 'requests'] as const) {
      const own = average(results, cost);
      const lowest = Math.min(...all.slice(0, index).map((each) => average(each.results, cost)));
      if (own > lowest * tolerance)
        found.push(
          `${cost} grew from ${lowest} in a smaller burst to ${own} in a burst of ${size}`,
        );
    }
  }
  return found;
}

function average(
  results: readonly BurstResult[],
  figure: Exclude<keyof BurstResult, 'endsAtNewest'>,
): number {
  return roundTo(sum(results.map((result) => result[figure])) / results.length, 1);
}
