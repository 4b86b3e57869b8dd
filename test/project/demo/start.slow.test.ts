import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { compileCacheEnv, withoutProgress } from '../../support/cli.ts';

describe('npm start', () => {
  it('runs a few jobs under lanekeeper dev, shows them in the console, and stops at Ctrl-C', async () => {
    const cwd = linkRepository();
    const { output, pressCtrlC } = start(cwd);

    await vi.waitFor(
      () => {
        for (const key of ['cars', 'strong-cars', 'movies'])
          expect(output.stdout, output.stderr).toContain(`export    ${key} succeeded`);
        expect(output.stdout).toContain('payout    bob-1 succeeded');
        expect(output.stdout).toContain('export    fails-on-purpose failed');
      },
      { timeout: 110_000 },
    );
    const [, url] = /^console +(\S+)$/m.exec(output.stdout) ?? [];
    const jobs = await (await fetch(`${url}api/jobs`)).text();
    await pressCtrlC();

    expect(jobs).toContain('strong-cars');
    expect(withoutProgress(output.stderr)).toBe('');
    // `dev` removes its process id from this file only if it stops in good order.
    expect(JSON.parse(readFileSync(join(cwd, '.lanekeeper/dev.json'), 'utf8'))).toEqual({ url });
  });
});

/** Returns a folder in which `npm start` doesn't meet a `dev` that runs in the repository itself. */
function linkRepository(): string {
  const folder = mkdtempSync(join(tmpdir(), 'start-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ['package.json', 'lanekeeper.config.ts', 'scripts', 'node_modules'])
    symlinkSync(resolve(name), join(folder, name));
  return folder;
}

function start(cwd: string) {
  const env = { ...process.env, ...compileCacheEnv };
  const child = spawn('npm', ['start', '--silent'], { cwd, env, detached: true });
  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const)
    child[stream].on('data', (chunk) => {
      output[stream] += chunk;
    });
  const closed = once(child, 'close');
  /** Signals the whole process group, as a terminal does, and waits until no process has the output open. */
  async function pressCtrlC(): Promise<void> {
    if (child.exitCode === null && child.signalCode === null)
      process.kill(-Number(child.pid), 'SIGINT');
    await closed;
  }
  onTestFinished(pressCtrlC);
  return { output, pressCtrlC };
}
