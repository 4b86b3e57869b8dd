// `npm run bench -- cold [rounds]`: measures the size of functions and the duration of a cold start.
import { mkdtempSync, rmSync } from 'node:fs';
import { showProgress } from '../../scripts/process.ts';
import { measureFifoHandlers } from './fifo-handler.ts';
import { measureColdStarts } from './first-invocation.ts';

const rounds = Number(process.argv[2] ?? 15);

// Inside node_modules, a bundle without the AWS SDK can still import it, as it can in Lambda's runtime.
const folder = mkdtempSync('node_modules/.cold-');
try {
  await printFifoHandlers();
  await printJobs();
} finally {
  rmSync(folder, { recursive: true });
}

async function printFifoHandlers(): Promise<void> {
  const table = await showProgress('measuring fifoHandler', () =>
    measureFifoHandlers(folder, rounds),
  );
  console.log(`A queue handler's first invocation, medians of ${rounds} interleaved runs`);
  console.table(table);
}

async function printJobs(): Promise<void> {
  const coldStarts = await showProgress('measuring cold starts', () =>
    measureColdStarts(folder, rounds),
  );
  console.log(
    `\nFrom process start to the end of the first invocation, over TLS, medians of ${rounds} interleaved runs`,
  );
  for (const [title, table] of Object.entries(coldStarts)) {
    console.log(title);
    console.table(table);
  }
}
