import { spawn } from 'node:child_process';
import { globSync } from 'node:fs';
import { waitForExit } from '../process.ts';
import { buildClientEnv } from './client-env.ts';

const vitest = ['node_modules/vitest/vitest.mjs', 'run'];

/** These files of test/aws would show nothing on LocalStack without Docker that they don't show on MiniStack. */
export const testsForOneEmulator = [
  // They use no emulator.
  ...['access-errors', 'clients', 'deployed-catalog', 'deployed-jobs'],
  ...['doctor-rules', 'early-send', 'mapping-rules', 'own-errors', 'queue-rules'],
  ...['s3-upload', 'sender-faults', 'settings', 'store-errors'],
  // They test DynamoDB, for which LocalStack uses MiniStack.
  ...['job-differential', 'store-differential', 'transaction-conflict'],
  ...['job-delay', 'job-limit', 'job-order', 'job-steps'],
  // They test our own sockets and processes.
  ...['cold-start', 'frozen-process', 'groups-without-relay', 'slow-network'],
].map((name) => `test/aws/${name}.test.ts`);

/** Runs the tests of the AWS adapters and returns their exit code. `emulator` selects the deviations that they expect. */
export function runAdapterTests(
  endpoint: string,
  emulator: 'localstack' | 'ministack',
  excludedFiles: readonly string[] = [],
): Promise<number> {
  const files = globSync('test/aws/**/*.test.ts', { exclude: excludedFiles });
  const child = spawn(
    process.execPath,
    [...vitest, '--project=localstack', '--outputFile=reports/localstack.json', ...files],
    { stdio: 'inherit', env: { ...buildClientEnv(endpoint), TEST_EMULATOR: emulator } },
  );
  // A signal ends only the tests, so that this process can still stop the emulator. Ctrl-C reaches them directly.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  return waitForExit(child);
}

/** Deploys the sample, runs test/project/deployed and returns its exit code. The tests destroy the stack. */
export async function runSampleTests(endpoint: string, signal: AbortSignal): Promise<number> {
  await runCdk(['bootstrap'], endpoint, signal);
  await runCdk(['deploy', '--require-approval', 'never'], endpoint, signal);
  const child = spawn(
    process.execPath,
    [...vitest, '--project=deployed', '--outputFile=reports/deployed.json'],
    { stdio: 'inherit', env: buildClientEnv(endpoint), signal },
  );
  return waitForExit(child);
}

/** Runs the CDK CLI for LocalStack. Its app is the sample with short timeouts. */
export async function runCdk(
  command: readonly string[],
  endpoint: string,
  signal?: AbortSignal,
): Promise<void> {
  const app = `${process.execPath} --conditions=lanekeeper-source test/project/deployed/app.ts`;
  const child = spawn(
    process.execPath,
    ['node_modules/aws-cdk/bin/cdk', ...command, '--app', app, '--output', 'cdk.out/deployed'],
    {
      stdio: 'inherit',
      env: { ...buildClientEnv(endpoint), LANEKEEPER_EMULATOR: 'localstack' },
      signal,
    },
  );
  const code = await waitForExit(child);
  if (code !== 0) throw new Error(`cdk ${command[0]} exited with code ${code}`);
}
