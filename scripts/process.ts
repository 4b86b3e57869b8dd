import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { type Progress, withProgress } from '../lib/tools/cli/progress.ts';

/** Returns a child's exit code, or 1 if a signal ended it. Rejects if it can't be started or is aborted. */
export async function waitForExit(child: ChildProcess): Promise<number> {
  const [code] = await once(child, 'exit');
  return code ?? 1;
}

/** Runs a task and shows its progress on stderr. */
export function showProgress<T>(
  name: string,
  task: (progress: Progress) => Promise<T>,
): Promise<T> {
  return withProgress(name, { stream: process.stderr, env: process.env }, task);
}

export function exitWithError(message: string): never {
  console.error(message);
  process.exit(1);
}
