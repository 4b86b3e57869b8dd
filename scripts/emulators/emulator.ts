import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { showProgress, waitForExit } from '../process.ts';
import {
  findExposedAddresses,
  findFreePort,
  isListeningOn,
  isPortFree,
  isReachable,
  readListenAddresses,
} from './ports.ts';

/** An AWS emulator that runs in a child process. */
export interface Emulator {
  readonly endpoint: string;
  readonly logFile: string;
  /** Throws if other machines can reach the emulator, which would serve them without credentials. */
  assertLoopbackOnly(): void;
  /** Stops the process and deletes its temporary folder, including the log. */
  stop(): Promise<void>;
}

interface EmulatorSettings {
  readonly name: string;
  /** The path of the Python interpreter that runs `module`. */
  readonly python: string;
  readonly module: string;
  /** A URL path that responds once the emulator is ready. */
  readonly healthPath: string;
  /** Builds the variables that make the emulator listen on `port` and keep its data in `folder`. */
  buildEnv(port: number, folder: string): Readonly<Record<string, string>>;
}

/** Another process can take a free port before the emulator binds it. */
const maxAttempts = 3;
const startTimeoutMs = 180_000;
const stopTimeoutMs = 20_000;

/**
 * Starts an emulator on a free loopback port and waits until it responds.
 *
 * @throws Error with the end of its log, if it exits, doesn't respond, or listens on a public address
 */
export async function startEmulator(settings: EmulatorSettings): Promise<Emulator> {
  for (let attempt = 1; ; attempt++) {
    const port = await findFreePort();
    try {
      return await showProgress(`starting ${settings.name}`, () => startOnPort(port, settings));
    } catch (error) {
      if (attempt === maxAttempts || (await isPortFree(port))) throw error;
    }
  }
}

async function startOnPort(port: number, settings: EmulatorSettings): Promise<Emulator> {
  const folder = mkdtempSync(join(tmpdir(), `lanekeeper-${settings.name}-`));
  provideSdk(folder);
  const logFile = join(folder, 'log');
  const log = openSync(logFile, 'w');
  const child = spawn(settings.python, ['-m', settings.module], {
    cwd: folder,
    stdio: ['ignore', log, log],
    env: {
      PATH: process.env['PATH'],
      HOME: folder,
      TMPDIR: folder,
      PYTHONDONTWRITEBYTECODE: '1',
      // Every process of a function loads the AWS SDK, which this folder holds compiled.
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? join(folder, 'compiled'),
      ...settings.buildEnv(port, folder),
    },
  });
  // `waitUntilReady` detects a failed spawn by the missing process id.
  child.once('error', () => {});

  const emulator: Emulator = {
    endpoint: `http://127.0.0.1:${port}`,
    logFile,
    assertLoopbackOnly: () => assertLoopbackOnly(child, settings.name),
    async stop() {
      await stopProcess(child);
      rmSync(folder, { recursive: true, force: true });
    },
  };
  try {
    await waitUntilReady(child, `${emulator.endpoint}${settings.healthPath}`, port);
    emulator.assertLoopbackOnly();
    return emulator;
  } catch (error) {
    const logTail = readFileSync(logFile, 'utf8').split('\n').slice(-20).join('\n');
    await emulator.stop();
    throw new Error(`${settings.name} did not start. ${error}\n${logTail}`);
  }
}

/** Lambda provides the AWS SDK. The emulators unpack functions below `folder`, so Node finds it there. */
function provideSdk(folder: string): void {
  const sdk = join(import.meta.dirname, '../../node_modules/@aws-sdk');
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(sdk, join(folder, 'node_modules/@aws-sdk'));
}

async function waitUntilReady(child: ChildProcess, healthUrl: string, port: number): Promise<void> {
  const { pid } = child;
  if (pid === undefined) throw new Error('could not run Python. Delete .venv and try again');
  const deadline = Date.now() + startTimeoutMs;
  while (Date.now() < deadline) {
    if (child.exitCode !== null) throw new Error(`the process exited with code ${child.exitCode}`);
    // The response could come from another process that took the port.
    if ((await isReachable(healthUrl)) && isListeningOn(pid, port)) return;
    await sleep(100);
  }
  throw new Error(`${healthUrl} did not respond within ${startTimeoutMs / 1_000} seconds`);
}

function assertLoopbackOnly(child: ChildProcess, name: string): void {
  const addresses = findExposedAddresses(readListenAddresses(child.pid ?? 0));
  if (addresses.length > 0)
    throw new Error(
      `${name} listens on ${addresses.join(', ')}, but only loopback addresses are allowed`,
    );
}

async function stopProcess(child: ChildProcess): Promise<void> {
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  if (child.pid === undefined || hasExited) return;
  const exit = waitForExit(child);
  child.kill('SIGTERM');
  const killTimer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
  await exit;
  clearTimeout(killTimer);
}
