import { buildEmulatorEnv, ignoreAwsSetup } from '../../scripts/emulators/client-env.ts';

/**
 * Starts one emulator for all test files, unless `AWS_ENDPOINT_URL` and `TEST_EMULATOR` already name one.
 * Returns the function that Vitest calls to stop it.
 */
export async function setup(): Promise<(() => Promise<void>) | undefined> {
  // Some proofs and benchmarks call this without Vitest.
  ignoreAwsSetup();
  if (process.env['AWS_ENDPOINT_URL']) return undefined;

  // The import installs MiniStack.
  const { startMiniStack } = await import('../../scripts/emulators/ministack.ts');
  const emulator = await startMiniStack();
  Object.assign(process.env, buildEmulatorEnv(emulator.endpoint), { TEST_EMULATOR: 'ministack' });
  return () => emulator.stop();
}
