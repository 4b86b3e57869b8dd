import { startMiniStack } from '../../scripts/emulators/ministack.ts';

/**
 * Starts one emulator for all test files, unless `AWS_ENDPOINT_URL` already names an endpoint.
 * Returns the function that Vitest calls to stop it.
 */
export async function setup(): Promise<(() => Promise<void>) | undefined> {
  process.env['AWS_ACCESS_KEY_ID'] ??= 'test';
  process.env['AWS_SECRET_ACCESS_KEY'] ??= 'test';
  process.env['AWS_REGION'] ??= 'us-east-1';
  if (process.env['AWS_ENDPOINT_URL']) return undefined;

  const emulator = await startMiniStack();
  process.env['AWS_ENDPOINT_URL'] = emulator.endpoint;
  process.env['TEST_EMULATOR'] = 'ministack';
  return () => emulator.stop();
}
