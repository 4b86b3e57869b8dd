/*
 * `npm run bench -- deadline`: measures whether a function with Lambda's share of a core still responds in time when a
 * message hangs. lanekeeper fires the abort signal some time before Lambda's timeout, and that time is the *margin*.
 * Within the margin, it must record the timeout and respond, or else the batch's finished messages run again.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setDefaultCACertificates } from 'node:tls';
import { seconds } from 'lanekeeper';
import { showProgress } from '../../scripts/process.ts';
import { createBundle } from '../cold/bundle.ts';
import { createCertificate } from '../cold/certificate.ts';
import { roundTo } from '../measure.ts';
import { type Case, type Result, runCase } from './run-case.ts';

const memorySize = 512;
/** A function gets a whole core at 1,769 MB (Lambda developer guide, "Configure Lambda function memory"). */
const cpuShare = memorySize / 1_769;
const handlers = [
  { handler: 'fifoHandler', file: 'fifo-handler.ts' },
  { handler: 'queue', file: 'queue.ts' },
  { handler: 'job', file: 'job.ts' },
] as const;
const timeouts = [seconds(10), seconds(30)];
const behaviours = ['ignores it', 'throws'] as const;

// Inside node_modules, a bundle without the AWS SDK can still import it, as it can in Lambda's runtime.
const folder = mkdtempSync('node_modules/.deadline-');
try {
  const rows = await showProgress('measuring deadlines', measureCases);
  console.log(
    `Two messages finish and one hangs, in a new process with ${roundTo(cpuShare, 2)} of a core (${memorySize} MB)`,
  );
  console.table(rows);
  console.log(
    'Each case ran once, on a clock that follows its CPU time. Real requests to AWS would leave less time.',
  );
} finally {
  rmSync(folder, { recursive: true });
}

async function measureCases(): Promise<object[]> {
  const certificate = createCertificate(folder);
  setDefaultCACertificates([certificate.cert]);
  // The runtime is bundled too, so that the measured process doesn't have to load Node's support for TypeScript.
  const { path: runtimePath } = await createBundle(
    "import { invoke } from './bench/deadline/runtime.ts'; await invoke(JSON.parse(process.argv[2]));",
    join(folder, 'runtime.mjs'),
  );
  const rows: object[] = [];
  for (const { handler, file } of handlers) {
    const { path: bundlePath } = await createBundle(
      `export { handler } from './bench/deadline/handlers/${file}';`,
      join(folder, `${handler}.mjs`),
    );
    const setup = { certificate, runtimePath, bundlePath, cpuShare };
    for (const timeout of timeouts)
      for (const behaviour of behaviours) {
        const benchCase = { handler, timeout, behaviour };
        rows.push(buildRow(benchCase, await runCase(benchCase, setup)));
      }
  }
  return rows;
}

function buildRow({ handler, timeout, behaviour }: Case, { margin, timeLeft, isRecorded }: Result) {
  return {
    handler,
    'timeout (s)': timeout / 1_000,
    'at the signal': behaviour,
    'margin (ms)': margin,
    'left at the response (ms)': timeLeft ?? 'NO RESPONSE IN TIME',
    'timeout recorded': isRecorded ? 'yes' : 'NO',
  };
}
