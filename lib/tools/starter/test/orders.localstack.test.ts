import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { beforeAll, expect, it, vi } from 'vitest';

const env = {
  // Your shell can override these two.
  AWS_ENDPOINT_URL: 'http://127.0.0.1:4566',
  LANEKEEPER_EMULATOR: 'localstack',
  ...process.env,
  // These replace your credentials, so that the test can't deploy to a real account.
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_PROFILE: undefined,
  AWS_REGION: 'us-east-1',
};

const npx = (...args: string[]) =>
  execFileSync('npx', ['--no-install', ...args], { env, encoding: 'utf8', stdio: 'pipe' });
const lanekeeper = (...args: string[]) =>
  npx('lanekeeper', ...args, '--stack', 'lanekeeper-starter');

beforeAll(async () => {
  console.log(`Waiting up to a minute for an emulator at ${env.AWS_ENDPOINT_URL}, then deploying`);
  const ping = () => fetch(env.AWS_ENDPOINT_URL, { signal: AbortSignal.timeout(5_000) });
  await vi.waitFor(ping, { timeout: 60_000, interval: 500 }).catch(() => {
    throw new Error(`No emulator answers at ${env.AWS_ENDPOINT_URL}. Start one as in README.md`);
  });
  npx('cdk', 'bootstrap');
  npx('cdk', 'deploy', '--require-approval', 'never');
}, 600_000);

it('writes the receipt of an order that is sent to the deployed queue', async () => {
  const order = { id: randomUUID(), customerId: 'c-1', cents: 500 };

  lanekeeper('queues', 'send', 'orders', JSON.stringify(order), '--group', order.customerId);

  const readJob = () => JSON.parse(lanekeeper('jobs', 'show', 'receipt', order.id, '--json'));
  await expect
    .poll(readJob, { timeout: 120_000, interval: 2_000 })
    .toMatchObject({ status: 'succeeded' });
}, 180_000);
