import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** Installs packages if the script runs as root on Debian. Elsewhere it does nothing. */
export function installDebianPackages(...names: readonly string[]): void {
  if (process.getuid?.() !== 0 || !existsSync('/usr/bin/apt-get')) return;
  console.log(`Installing ${names.join(', ')}…`);
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const runApt = (...args: readonly string[]) =>
    execFileSync('apt-get', ['-qq', ...args], { stdio: ['ignore', 'ignore', 'inherit'], env });
  runApt('update');
  runApt('install', '-y', '--no-install-recommends', ...names);
}
