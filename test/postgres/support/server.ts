// Throwaway servers on free loopback ports. Their programs are installed from Debian if they are missing.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chownSync,
  existsSync,
  globSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { installDebianPackages } from '../../../scripts/debian.ts';
import { findFreePort } from '../../../scripts/emulators/ports.ts';

export interface Server {
  /** Connects as the superuser to the database `postgres`. */
  readonly url: string;
  /** Ends the server at once, as a crash does, and starts it again on the same port and files. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Starts PostgreSQL with an empty cluster. `settings` are those of postgresql.conf. Only the members of a role named
 * `with_password` need a password.
 */
export async function startServer(
  settings: Readonly<Record<string, string>> = {},
): Promise<Server> {
  const [folder, port] = [createFolder(), await findFreePort()];
  const data = join(folder, 'data');
  const cluster = [
    '--username=postgres',
    '--auth=trust',
    '--encoding=UTF8',
    '--locale=C',
    '--no-sync',
  ];
  execFileSync(findProgram('initdb'), [...cluster, data], { cwd: folder, ...findUser() });
  const rules = ['+with_password 127.0.0.1/32 scram-sha-256', 'all 127.0.0.1/32 trust'];
  writeFileSync(join(data, 'pg_hba.conf'), rules.map((rule) => `host all ${rule}\n`).join(''));
  const options = Object.entries({
    port,
    listen_addresses: '127.0.0.1',
    unix_socket_directories: '',
    max_connections: 200,
    // Only a crash of the whole machine loses what was not flushed.
    fsync: 'off',
    ...settings,
  }).map(([name, value]) => `--${name}=${value}`);
  return runServer(findProgram('postgres'), ['-D', data, ...options], folder, port);
}

/**
 * Starts PgBouncer in transaction mode, with 4 connections to each database of the server at `serverUrl`. Only the user
 * `app` needs a password, which is `right`.
 */
export async function startPgBouncer(serverUrl: string): Promise<Server> {
  const [folder, port] = [createFolder(), await findFreePort()];
  const config = join(folder, 'pgbouncer.ini');
  writeFileSync(join(folder, 'users'), '"postgres" ""\n"app" "right"\n');
  writeFileSync(
    join(folder, 'hba'),
    'host all app 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n',
  );
  const lines = [
    '[databases]',
    `* = host=127.0.0.1 port=${new URL(serverUrl).port} user=postgres`,
    '[pgbouncer]',
    'listen_addr = 127.0.0.1',
    `listen_port = ${port}`,
    'unix_socket_dir =',
    'auth_type = hba',
    'auth_hba_file = hba',
    'auth_file = users',
    'pool_mode = transaction',
    'default_pool_size = 4',
    // Each transaction gets another connection than the one before, so nothing can rely on a session.
    'server_round_robin = 1',
  ];
  writeFileSync(config, lines.join('\n'));
  return runServer(findProgram('pgbouncer'), [config], folder, port);
}

/** Runs statements on a connection of their own. */
export async function runSql(url: string, sql: string): Promise<void> {
  const client = new Client(url).on('error', () => {});
  await client.connect();
  await client.query(sql).finally(() => client.end());
}

async function runServer(
  program: string,
  args: string[],
  folder: string,
  port: number,
): Promise<Server> {
  const [url, log] = [`postgres://postgres@127.0.0.1:${port}/postgres`, join(folder, 'log')];
  const stdio = ['ignore', 'ignore', openSync(log, 'a')] as const;
  let child: ChildProcess;
  const kill = () => child.kill('SIGQUIT');
  const hasExited = () => child.exitCode !== null || child.signalCode !== null;
  const isReady = () =>
    runSql(url, 'select 1').then(
      () => true,
      () => false,
    );

  async function start(): Promise<void> {
    child = spawn(program, args, { cwd: folder, stdio: [...stdio], ...findUser() });
    process.once('exit', kill);
    while (!(await isReady())) {
      if (hasExited()) throw new Error(`${program} did not start:\n${readFileSync(log, 'utf8')}`);
      await sleep(50);
    }
  }

  async function end(): Promise<void> {
    process.off('exit', kill);
    if (!hasExited()) await Promise.all([once(child, 'exit'), kill()]);
  }

  await start();
  return {
    url,
    restart: () => end().then(start),
    stop: () => end().then(() => rmSync(folder, { recursive: true })),
  };
}

function findProgram(name: string): string {
  const onPath = (process.env['PATH'] ?? '').split(delimiter);
  const folders = [...onPath, '/usr/lib/postgresql/*/bin', '/usr/sbin'];
  const find = (program: string) =>
    folders.flatMap((folder) => globSync(join(folder, program))).find(existsSync);
  // The suite's setup starts only PostgreSQL, but also installs PgBouncer, so that no test has to wait for that.
  if (![name, 'pgbouncer'].every(find)) installDebianPackages('postgresql', 'pgbouncer');
  const path = find(name);
  if (path !== undefined) return path;
  throw new Error(
    `${name} was not found. Install PostgreSQL and PgBouncer, and put them on the PATH`,
  );
}

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-postgres-'));
  const user = findUser();
  if (user !== undefined) chownSync(folder, user.uid, user.gid);
  return folder;
}

/** PostgreSQL and PgBouncer refuse to run as root, so root runs them as `nobody`. */
function findUser(): { uid: number; gid: number } | undefined {
  return process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
}
