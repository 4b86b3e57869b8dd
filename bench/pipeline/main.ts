// `npm run bench -- pipeline [JOBS]`: measures the relay's throughput, and how time and memory grow with the jobs.
import { availableParallelism, totalmem } from 'node:os';
import { showProgress } from '../measure.ts';
import { measureGrowth } from './handlers.ts';
import { printLocalCosts } from './local.ts';
import { compareRelays } from './relay.ts';

const maxJobs = Number(process.argv[2] ?? 100_000);
if (!(maxJobs > 0 && maxJobs % 10_000 === 0)) {
  console.error(`The number of jobs must be a multiple of 10000, got ${process.argv[2]}`);
  process.exit(2);
}

const memory = Math.round(totalmem() / 2 ** 30);
console.log(`Node ${process.version}, ${availableParallelism()} cores, ${memory} GiB`);
console.log('100,000 jobs take about 3 minutes. For a short run, add "-- 10000".');

console.log('\nMessages a second from one shard, at 10 ms per request. The target is 1,000.');
console.table(await showProgress('measuring the relay', compareRelays));

console.log(
  '\nOne submitter, relay and worker, with emptied tables. Heap and CPU per job should not grow.',
);
console.table(await showProgress('measuring the handlers', () => measureGrowth(maxJobs)));

console.log(
  '\nThe local environment, whose tables fill up. The targets are 3,000 jobs/s and ratios near 1.',
);
await printLocalCosts(maxJobs);
