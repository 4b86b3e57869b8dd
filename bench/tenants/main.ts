// `npm run bench -- tenants`: closes and erases one large tenant in simulated time. It fails if the requests or the
// memory grow faster than the number of jobs, or if an action delays another tenant's job by more than a minute.
import { exitWithError, showProgress } from '../../scripts/process.ts';
import { roundTo } from '../measure.ts';
import { calculateDollars, countRequests, type Usage } from '../usage.ts';
import { closeAndErase, type Result } from './close-and-erase.ts';
import { measureSearch, measureSetting } from './overheads.ts';
import { jobKinds } from './shop.ts';

const actions = ['close', 'erase'] as const;
const maxDelaySeconds = 60;

/** How many jobs are cancelled by a worker, and not by the action, differs a little from run to run. */
const tolerance = 1.05;

const args = process.argv.slice(2);
// The smallest size runs first, because the peak memory of a process never falls.
const sizes = (args.length > 0 ? args.map(Number) : [10_000, 100_000]).toSorted((a, b) => a - b);
if (!sizes.every((size) => size > 0 && size % 40 === 0))
  exitWithError(`JOBS must be positive multiples of 40, such as 1000, got ${args.join(' ')}`);
const [smallest = 0] = sizes;

console.log(`Everything runs in memory, where a request takes 5 to 15 ms, and the relay takes 11 ms for each change.
Reads, queries and writes go to DynamoDB. Costs are list prices for DynamoDB, SQS, SNS and Lambda, without logs.`);

const setting = await showProgress('measuring the setting', () => measureSetting(1_000));
const { search, erasure } = await showProgress('measuring the search', () =>
  measureSearch(smallest),
);
console.table({
  '"tenant" on 1000 plain jobs': describeUsage(setting),
  [`first erasure's search of ${smallest} jobs`]: describeUsage(search),
  'erasing a tenant without jobs': describeUsage(erasure),
});

const results: Result[] = [];
for (const size of sizes) {
  const result = await showProgress(`closing and erasing ${size} jobs`, () => closeAndErase(size));
  results.push(result);
  printResult(result);
}
const problems = results.flatMap((result, index) => [
  ...findDelays(result),
  ...findGrowth(results[index - 1], result),
]);
if (problems.length > 0) exitWithError(problems.join('\n'));

function describeUsage(usage: Usage): object {
  return {
    reads: usage.reads,
    queries: usage.queries,
    writes: usage.writes,
    SQS: usage.queueRequests,
    SNS: usage.eventRequests,
    invocations: usage.invocations,
    'write units': usage.writeUnits,
    dollars: roundTo(calculateDollars(usage), 5),
  };
}

function printResult({ size, baselineWaits, close, erase, megabytes }: Result): void {
  console.log(
    `\n${size} jobs: closed after ${close.seconds} s, erased after ${roundTo(erase.seconds / 3_600, 1)} h, with a peak memory of ${Math.round(megabytes)} MB`,
  );
  console.table({ close: describeUsage(close.usage), erase: describeUsage(erase.usage) });
  console.log("The longest wait of another tenant's job until it started, in seconds");
  console.table({
    '30 minutes without an action': baselineWaits,
    close: close.worstWaits,
    erase: erase.worstWaits,
  });
}

function findDelays(result: Result): readonly string[] {
  return actions.flatMap((action) =>
    jobKinds.flatMap((kind) => {
      const delay = result[action].worstWaits[kind] - result.baselineWaits[kind];
      if (delay <= maxDelaySeconds) return [];
      return `"${action}" of ${result.size} jobs delayed a ${kind} job by ${Math.round(delay)} s`;
    }),
  );
}

function findGrowth(smaller: Result | undefined, larger: Result): readonly string[] {
  if (smaller === undefined) return [];
  const figures = {
    'the requests of "close"': ({ close }: Result) => countRequests(close.usage),
    'the requests of "erase"': ({ erase }: Result) => countRequests(erase.usage),
    'the memory': ({ megabytes }: Result) => megabytes,
  };
  return Object.entries(figures).flatMap(([name, read]) => {
    const growth = read(larger) / read(smaller);
    if (growth <= (larger.size / smaller.size) * tolerance) return [];
    return `${name} grew ${roundTo(growth, 1)} times from ${smaller.size} to ${larger.size} jobs`;
  });
}
