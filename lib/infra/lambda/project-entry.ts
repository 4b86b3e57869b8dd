import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import type { FunctionOptions } from '../function-options.ts';

const lockFiles: readonly string[] = [
  'package-lock.json',
  'pnpm-lock.yaml',
  'yarn.lock',
  'bun.lock',
  'bun.lockb',
];

/**
 * Returns an entry that `NodejsFunction` accepts, which must be under `projectRoot` or the folder of the lock file.
 *
 * The files of a linked package are outside, so they get a file in `node_modules/.cache` that re-exports their handler.
 * Raising `projectRoot` instead doesn't work, because CDK also looks for esbuild there.
 */
export function ensureEntryInProject(
  entry: string,
  cwd: string,
  { projectRoot, depsLockFilePath }: FunctionOptions = {},
): string {
  const givenRoot = projectRoot ?? (depsLockFilePath && dirname(depsLockFilePath));
  const root = givenRoot ? resolve(cwd, givenRoot) : findProjectRoot(cwd);
  const file = resolve(cwd, entry);
  // CDK reports a missing lock file or entry itself.
  if (root === undefined || !existsSync(file) || file.startsWith(join(root, sep))) return entry;

  const folder = join(root, 'node_modules/.cache/lanekeeper');
  // A relative path keeps the bundle's hash the same on every machine.
  const code = `export { handler } from ${JSON.stringify(relative(folder, file).replaceAll(sep, '/'))};\n`;
  const proxy = join(folder, `${createHash('sha256').update(code).digest('hex').slice(0, 16)}.mjs`);
  mkdirSync(folder, { recursive: true });
  if (!existsSync(proxy)) writeFileSync(proxy, code);
  return proxy;
}

function findProjectRoot(folder: string): string | undefined {
  if (lockFiles.some((name) => existsSync(join(folder, name)))) return folder;
  return dirname(folder) === folder ? undefined : findProjectRoot(dirname(folder));
}
