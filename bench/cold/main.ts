// `npm run bench -- cold [rounds] [fifo]`: measures the size of functions and the duration of a cold start.
// With `fifo`, it measures only `fifoHandler`, which takes a few seconds.
import { mkdtempSync, rmSync } from 'node:fs';
import { showProgress } from '../measure.ts';
import { measureFifoHandlers } from './fifo-handler.ts';
import { measureColdStarts } from './first-invocation.ts';
import { measureSizes } from './sizes.ts';
import { measureSourceMap } from './source-map.ts';

const rounds = Number(process.argv[2] ?? 15);

// Inside node_modules, a bundle without the AWS SDK can still import it, as it can in Lambda's runtime.
const folder = mkdtempSync('node_modules/.cold-');
try {
  await printFifoHandlers();
  if (process.argv[3] !== 'fifo') await printJobs();
} finally {
  rmSync(folder, { recursive: true });
}

async function printFifoHandlers(): Promise<void> {
  const table = await showProgress('measuring fifoHandler', () =>
    measureFifoHandlers(folder, rounds),
  );
  console.log(`A queue handler's first invocation, medians of ${rounds} interleaved runs`);
  console.log('fifoHandler should need at most 1.15 times the CPU time of Powertools');
  console.table(table);
}

async function printJobs(): Promise<void> {
  const sizes = await showProgress('bundling', () => measureSizes(folder));
  console.log('\nFunctions, minified, in kB (1,000 bytes)');
  console.table(sizes);

  const coldStarts = await showProgress('measuring cold starts', () =>
    measureColdStarts(folder, rounds),
  );
  console.log(
    `\nFrom process start to the end of the first invocation, over TLS, medians of ${rounds} interleaved runs`,
  );
  console.log(
    'With the SDK of the runtime, lanekeeper should need at most 1.1 times as long as Powertools',
  );
  for (const [title, table] of Object.entries(coldStarts)) {
    console.log(title);
    console.table(table);
  }

  const variants = await showProgress('measuring the source map', () =>
    measureSourceMap(folder, rounds),
  );
  console.log('\nThe small worker with and without its source map');
  console.table(variants);
}
