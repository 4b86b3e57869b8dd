import { startServer } from './server.ts';

/** Starts one server for all test files. Returns the function that Vitest calls to stop it. */
export async function setup(): Promise<() => Promise<void>> {
  const server = await startServer();
  process.env['LANEKEEPER_TEST_POSTGRES'] = server.url;
  return () => server.stop();
}
