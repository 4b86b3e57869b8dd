// These tools have their own package.json and run in their own processes, because iam-simulate is under the AGPL.
// No file outside the folder `tools` may import them.

import { execFile } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const sources = join(import.meta.dirname, 'tools');

/** Runs a script of the folder `tools`, which reads JSON and prints JSON. */
export async function runTool<Output>(script: string, input: unknown): Promise<Output> {
  const running = run(process.execPath, [join(await installTools(), script)], {
    maxBuffer: 2 ** 26,
  });
  running.child.stdin?.end(JSON.stringify(input));
  return JSON.parse((await running).stdout);
}

/** Installs a copy of the folder `tools`, unless one exists for its current files. Returns the copy's path. */
export async function installTools(): Promise<string> {
  const folder = join(
    import.meta.dirname,
    `../../../node_modules/.cache/aws-rules-${hashSources()}`,
  );
  if (existsSync(folder)) return folder;
  const temporaryFolder = `${folder}.${randomUUID()}`;
  try {
    cpSync(sources, temporaryFolder, { recursive: true });
    await run('npm', ['ci', '--ignore-scripts'], { cwd: temporaryFolder });
    // Another process may have installed the same files meanwhile.
    if (!existsSync(folder)) renameSync(temporaryFolder, folder);
  } finally {
    rmSync(temporaryFolder, { recursive: true, force: true });
  }
  return folder;
}

function hashSources(): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(sources).sort())
    if (name !== 'node_modules') hash.update(readFileSync(join(sources, name)));
  return hash.digest('hex').slice(0, 12);
}
