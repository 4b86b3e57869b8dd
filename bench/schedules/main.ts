// `npm run bench -- schedules`: lets many dynamic schedules fall on one minute, in simulated time. It fails if a run is
// submitted more than five minutes late, or if a run or an idle minute needs more requests when there are more schedules.
import { exitWithError, showProgress } from '../../scripts/process.ts';
import { median, quantile, roundTo } from '../measure.ts';
import { calculateDollars, countRequests, type Usage } from '../usage.ts';
import { measureCalls } from './calls.ts';
import { type Result, runSameMinute } from './same-minute.ts';

const maxDelaySeconds = 300;

/** A search that finds a backlog almost finished sends its last schedules again, which costs a read for each. */
const tolerance = 1.05;

const args = process.argv.slice(2);
const defaultSizes = [1_000, 10_000, 100_000];
const sizes = (args.length > 0 ? args.map(Number) : defaultSizes).toSorted((a, b) => a - b);
if (!sizes.every((size) => Number.isInteger(size) && size > 0))
  exitWithError(`SCHEDULES must be positive integers, such as 1000, got ${args.join(' ')}`);
const [smallest = 0] = sizes;

console.log(`Everything runs in memory, where a request takes 5 to 15 ms, and "schedules" has the CPU of a function with 256 MB.
The submitted jobs don't run. Reads, queries and writes go to DynamoDB. Costs are list prices, without logs.`);

console.log('\nOne call');
const calls = Object.entries(await measureCalls());
console.table(Object.fromEntries(calls.map(([name, usage]) => [name, describeUsage(usage)])));

// `overlap: 'skip'` needs more CPU time for a run, so `'queue'` runs only with the smallest size.
const cases = [
  { size: smallest, overlap: 'queue' as const },
  ...sizes.map((size) => ({ size, overlap: 'skip' as const })),
];
const results: Result[] = [];
for (const { size, overlap } of cases)
  results.push(await showProgress(`running ${size} schedules`, () => runSameMinute(size, overlap)));

printTable('Seconds from the scheduled time until the submission', ({ delays }) => ({
  first: quantile(delays, 0),
  median: median(delays),
  last: findLongest(delays),
}));
printTable('One run, with the submission of its job', ({ run, submit, cronEvaluations }) => ({
  ...describeUsage(run),
  '$ above jobs.submit': roundTo((calculateDollars(run) - calculateDollars(submit)) * 1e6, 2),
  'cron evaluations': roundTo(cronEvaluations, 2),
}));
printTable('A minute without due schedules, with the timer', ({ idleMinute }) =>
  describeUsage(idleMinute),
);

const problems = results.flatMap((result) =>
  [...result.problems, ...findDelays(result), ...findGrowth(result)].map(
    (problem) => `${describeCase(result)}: ${problem}`,
  ),
);
if (problems.length > 0) exitWithError(problems.join('\n'));

function describeUsage(usage: Usage): object {
  return {
    reads: roundTo(usage.reads, 3),
    queries: roundTo(usage.queries, 3),
    writes: roundTo(usage.writes, 3),
    SQS: roundTo(usage.queueRequests, 3),
    invocations: roundTo(usage.invocations, 3),
    'write units': roundTo(usage.writeUnits, 3),
    '$ per million': roundTo(calculateDollars(usage) * 1e6, 2),
  };
}

function printTable(title: string, describe: (result: Result) => object): void {
  console.log(`\n${title}`);
  console.table(Object.fromEntries(results.map((each) => [describeCase(each), describe(each)])));
}

function describeCase({ size, overlap }: Result): string {
  return `${size} with '${overlap}'`;
}

function findLongest(delays: readonly number[]): number {
  return delays.reduce((a, b) => Math.max(a, b), 0);
}

function findDelays({ size, delays }: Result): readonly string[] {
  if (delays.length !== size) return [`${delays.length} jobs were submitted`];
  if (delays.some((delay) => delay < 0)) return ['a run was submitted before its time'];
  const longest = findLongest(delays);
  return longest <= maxDelaySeconds ? [] : [`the last run was submitted after ${longest} s`];
}

/** Compares a result with the smallest one that has the same `overlap`. */
function findGrowth(result: Result): readonly string[] {
  const base = results.find(({ overlap }) => overlap === result.overlap) ?? result;
  const found: string[] = [];
  const growth = countRequests(result.run) / countRequests(base.run);
  if (growth > tolerance)
    found.push(`a run needs ${roundTo(growth, 2)} times the requests of ${base.size} schedules`);
  // The duration of an invocation is left out, because the latency of its requests is random.
  const describeIdle = ({ idleMinute }: Result) =>
    JSON.stringify({ ...idleMinute, gigabyteSeconds: undefined });
  if (describeIdle(result) !== describeIdle(base))
    found.push(`an idle minute uses ${describeIdle(result)}, instead of ${describeIdle(base)}`);
  return found;
}
