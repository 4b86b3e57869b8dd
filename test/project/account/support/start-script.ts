import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { buildClientEnv } from '../../../../scripts/emulators/client-env.ts';

interface ScriptSettings {
  readonly endpoint: string;
  readonly args?: readonly string[];
  /** What the person types. @default 'yes' */
  readonly answer?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Another module of this folder to load into each process. */
  readonly preload?: string;
}

/** Starts `npm run test:aws` for MiniStack. The test fails if any of its processes tries to reach another machine. */
export function startScript({ endpoint, args = [], answer = 'yes', env, preload }: ScriptSettings) {
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-account-'));
  const refusedHosts = join(folder, 'hosts');
  writeFileSync(refusedHosts, '');
  const modules = ['loopback-only.ts', ...(preload ? [preload] : [])];
  const child = spawn(
    process.execPath,
    ['--conditions=lanekeeper-source', 'test/project/account/main.ts', ...args],
    {
      env: {
        ...buildClientEnv(endpoint),
        LANEKEEPER_EMULATOR: 'ministack',
        NODE_OPTIONS: modules.map((name) => `--import=${new URL(name, import.meta.url)}`).join(' '),
        TEST_REFUSED_HOSTS: refusedHosts,
        ...env,
      },
    },
  );
  child.stdin.end(`${answer}\n`);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk) => {
      output[name] += chunk;
    });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await closed;
    const hosts = readFileSync(refusedHosts, 'utf8');
    rmSync(folder, { recursive: true });
    expect(hosts).toBe('');
  });
  return {
    pressCtrlC: () => child.kill('SIGINT'),
    /** Returns the first match. */
    async waitForOutput(pattern: RegExp): Promise<string> {
      await vi.waitUntil(() => pattern.test(output.stdout) || child.exitCode !== null, 900_000);
      expect(output.stdout + output.stderr).toMatch(pattern);
      return pattern.exec(output.stdout)?.[0] ?? '';
    },
    ended: closed.then(([code]) => ({ code, ...output })),
  };
}
