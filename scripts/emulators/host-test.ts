// Usage: host-test.ts [adapters] [sample]
// Starts LocalStack without Docker and runs the named suites against it, one after another. The default is both.
import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { exitWithError } from '../process.ts';
import { startLocalStack } from './localstack.ts';
import { runAdapterTests, runSampleTests } from './suites.ts';

const suites = process.argv.length > 2 ? process.argv.slice(2) : ['adapters', 'sample'];
if (suites.some((name) => name !== 'adapters' && name !== 'sample'))
  exitWithError(`The suites must be "adapters", "sample" or both, but were "${suites.join(' ')}".`);

// A signal aborts the suites instead of ending this process, which must still stop LocalStack.
const controller = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => controller.abort());

const emulator = await startLocalStack();
const exitCodes: number[] = [];
try {
  for (const name of suites) exitCodes.push(await runSuite(name));
} finally {
  mkdirSync('reports', { recursive: true });
  copyFileSync(emulator.logFile, 'reports/localstack.log');
  await emulator.stop();
}
process.exitCode = Math.max(...exitCodes);

async function runSuite(name: string): Promise<number> {
  if (controller.signal.aborted) return 1;
  try {
    if (name === 'sample') return await runSampleTests(emulator.endpoint, controller.signal);
    const code = await runAdapterTests(emulator.endpoint, 'localstack');
    assertIsolated();
    return code;
  } catch (error) {
    console.error(error);
    return 1;
  }
}

/** Checks that using LocalStack has neither exposed a port nor stored objects outside its temporary folder. */
function assertIsolated(): void {
  emulator.assertLoopbackOnly();
  if (!existsSync(join(dirname(emulator.logFile), 's3')))
    throw new Error(
      "LocalStack stores S3 objects outside its temporary folder, so they won't be deleted",
    );
}
