import { spawn } from 'node:child_process';
import { resolve } from 'node:path';
import { vi } from 'vitest';
import type { AwsSettings } from '../../lib/aws/settings.ts';
import type { Shell } from '../../lib/tools/cli/command.ts';
import { runCommand } from '../../lib/tools/cli/commands.ts';
import type { Source } from '../../lib/tools/operations/source.ts';

interface CliResult {
  readonly code: number | null;
  readonly stdout: string;
  /** Without progress lines, because their number depends on the machine's speed. */
  readonly stderr: string;
}

interface CliSettings {
  readonly cwd?: string;
  /** `undefined` removes a variable. `AWS_ENDPOINT_URL` is not inherited. */
  readonly env?: Readonly<Record<string, string | undefined>>;
}

export const emulatorEndpoint = process.env['AWS_ENDPOINT_URL'] ?? '';

/** No server listens on this port. */
export const unreachableEndpoint = 'http://127.0.0.1:1';

/** Child processes share compiled code through this folder, which shortens their start-up. */
export const compileCacheEnv = { NODE_COMPILE_CACHE: resolve('node_modules/.cache/compiled') };

/** Runs a command in this process. Calls must not overlap, because each replaces `process.env` while it runs. */
export async function runCli(
  args: readonly string[],
  settings: CliSettings &
    Partial<Pick<Shell, 'program' | 'source' | 'ask' | 'progress' | 'columns'>> = {},
): Promise<CliResult> {
  const originalEnv = process.env;
  const output = { stdout: '', stderr: '' };
  const write = (stream: keyof typeof output) => (line: string) => {
    output[stream] += `${line}\n`;
  };
  process.env = buildEnv(settings);
  try {
    const code = await runCommand(args, {
      program: settings.program ?? 'lanekeeper',
      env: process.env,
      cwd: settings.cwd ?? process.cwd(),
      print: write('stdout'),
      log: write('stderr'),
      progress: settings.progress ?? { setDetail() {}, end() {} },
      source: settings.source,
      columns: settings.columns,
      ask: settings.ask,
      waitForInterrupt: () => new Promise(() => {}),
    });
    return { code, ...output };
  } finally {
    process.env = originalEnv;
  }
}

/** Returns a function that runs a command line against services in memory. */
export const createCli = (source: Source, ask?: Shell['ask']) => (line: string) =>
  runCli(line.split(' '), { source, ask });

/** Starts a command in a process of its own, for tests of signals, pipes and child processes. */
export function spawnCli(args: readonly string[], settings: CliSettings = {}) {
  const child = spawn(
    process.execPath,
    ['--conditions=lanekeeper-source', resolve('lib/tools/cli/main.ts'), ...args],
    { cwd: settings.cwd, env: buildEnv(settings) },
  );
  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const)
    child[stream].on('data', (chunk) => {
      output[stream] += chunk;
    });
  // Output may still arrive after `exit`, but not after `close`.
  const result = new Promise<CliResult>((onClose) =>
    child.on('close', (code) =>
      onClose({ code, ...output, stderr: withoutProgress(output.stderr) }),
    ),
  );
  /** Presses Ctrl-C. */
  const interrupt = () => {
    child.kill('SIGINT');
    return result;
  };
  return {
    child,
    result,
    interrupt,
    waitForOutput: (pattern: RegExp) =>
      vi.waitUntil(
        () => {
          if (child.exitCode !== null) throw new Error(`the command ended: ${output.stderr}`);
          return pattern.exec(output.stdout);
        },
        { timeout: 120_000, interval: 5 },
      ),
    [Symbol.asyncDispose]: async () => void (await interrupt()),
  };
}

function buildEnv({ env }: CliSettings): NodeJS.ProcessEnv {
  // What a command prints must not depend on whether npm has started the tests.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
  const variables = {
    ...Object.fromEntries(inherited),
    ...compileCacheEnv,
    AWS_ENDPOINT_URL: undefined,
    ...env,
  };
  return Object.fromEntries(Object.entries(variables).filter(([, value]) => value !== undefined));
}

/** Returns the variables that point a command at these resources in the emulator. */
export function deploymentEnv(settings: Pick<AwsSettings, 'tables' | 'bucket' | 'targets'>) {
  return {
    AWS_ENDPOINT_URL: emulatorEndpoint,
    LANEKEEPER_TABLES: JSON.stringify(settings.tables),
    LANEKEEPER_BUCKET: settings.bucket,
    LANEKEEPER_TARGETS: JSON.stringify(settings.targets),
  };
}

export const withoutProgress = (stderr: string): string => stderr.replaceAll(/^\.\.\. .*\n/gm, '');

/** Removes the heading and the facts that a risky command prints before it acts. */
export const withoutPreview = (stderr: string): string => stderr.replace(/^.+:\n(- .+\n)+/, '');

export const splitLines = (text: string): string[] => text.trimEnd().split('\n');

export const parseJsonLines = (text: string): unknown[] =>
  splitLines(text).map((line) => JSON.parse(line));
