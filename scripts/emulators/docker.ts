// Usage: docker.ts up|test [ministack]
// Starts an emulator from docker-compose.yml. `test` also runs the adapter tests against it and then stops it.
import { spawnSync } from 'node:child_process';
import { exitWithError } from '../process.ts';
import { loadDynamoDb } from './localstack.ts';
import { runAdapterTests } from './suites.ts';

const endpoint = 'http://127.0.0.1:4566';
const [command, ...options] = process.argv.slice(2);
const emulator = options.includes('ministack') ? 'ministack' : 'localstack';

checkPrerequisites();
process.exitCode = command === 'test' ? await runTests() : runCompose('up');

function checkPrerequisites(): void {
  // `docker info` fails if the client is installed but no engine runs.
  if (!canRunDocker('info') || !canRunDocker('compose', 'version'))
    exitWithError(
      'Docker is not running, or `docker compose` is missing. `npm run localstack:host` and `npm run test:suite -- localstack adapters` need only Python 3.15.',
    );
}

function canRunDocker(...args: readonly string[]): boolean {
  return spawnSync('docker', args, { stdio: 'ignore' }).status === 0;
}

async function runTests(): Promise<number> {
  const code = runCompose('up', '--detach', '--wait');
  if (code !== 0) return code;
  try {
    // LocalStack's image has DynamoDB Local, so the tests must not expect the deviations of MiniStack from it.
    process.env['EMULATOR_IN_DOCKER'] = '1';
    if (emulator === 'localstack') await loadDynamoDb(endpoint);
    return await runAdapterTests(endpoint, emulator);
  } finally {
    runCompose('down');
  }
}

function runCompose(...args: readonly string[]): number {
  const { status } = spawnSync('docker', ['compose', '--profile', emulator, ...args], {
    cwd: import.meta.dirname,
    stdio: 'inherit',
  });
  return status ?? 1;
}
