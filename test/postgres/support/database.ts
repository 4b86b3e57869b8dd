import { randomUUID } from 'node:crypto';
import { Pool, type PoolConfig } from 'pg';
import { onTestFinished, vi } from 'vitest';
import { runSql, startPgBouncer } from './server.ts';

export interface TestDatabase {
  readonly name: string;
  readonly url: string;
  readonly pool: Pool;
}

/** Creates a database on the shared server for the current test, runs `sql` in it, and drops it after the test. */
export async function createDatabase(sql = ''): Promise<TestDatabase> {
  const serverUrl = process.env['LANEKEEPER_TEST_POSTGRES'];
  if (serverUrl === undefined) throw new Error('Run this test with `vitest --project postgres`');
  const name = `test_${randomUUID().replaceAll('-', '')}`;
  await runSql(serverUrl, `create database ${name}`);
  const url = new URL(name, serverUrl).href;
  const pool = openPool(url);
  // Vitest runs these callbacks in reverse order. The drop ends connections that a failed test has left open.
  onTestFinished(() => runSql(serverUrl, `drop database ${name} with (force)`));
  await pool.query(sql);
  return { name, url, pool };
}

/** Starts PgBouncer for the current test, and returns the URL that leads through it to the same database. */
export async function putBehindPgBouncer(url: string): Promise<string> {
  const bouncer = await startPgBouncer(url);
  onTestFinished(() => bouncer.stop());
  return new URL(new URL(url).pathname, bouncer.url).href;
}

/** Opens a pool that is closed after the current test. It survives the loss of its connections. */
export function openPool(connectionString: string, settings: PoolConfig = {}): Pool {
  const ignore = () => {};
  const pool = new Pool({ connectionString, max: 20, ...settings });
  onTestFinished(() => void pool.end().catch(ignore));
  return pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));
}

export async function waitForBlockedSessions(pool: Pool, count: number): Promise<void> {
  const text = `select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'`;
  await vi.waitUntil(async () => (await pool.query(text)).rowCount === count, { timeout: 60_000 });
}
