import { execFile } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { showProgress } from './process.ts';

/**
 * Copies a folder that has its own package.json and lockfile, and installs its packages in the copy. Returns the copy's
 * path. The copy is reused until a file of the folder changes.
 *
 * The copy is inside node_modules, so the tools also find the repository's packages, such as Vitest. An interrupted
 * installation leaves an incomplete folder. So we install under a temporary name, and rename the folder at the end.
 */
export async function installTools(sources: string): Promise<string> {
  const folder = join(import.meta.dirname, `../node_modules/.cache/tools-${hashFiles(sources)}`);
  if (existsSync(folder)) return folder;
  const temporaryFolder = `${folder}.${randomUUID()}`;
  try {
    cpSync(sources, temporaryFolder, { recursive: true });
    await showProgress(`installing ${relative('.', sources)}`, () =>
      promisify(execFile)('npm', ['ci', '--ignore-scripts'], { cwd: temporaryFolder }),
    );
    // Another process may have installed the same files meanwhile.
    if (!existsSync(folder)) renameSync(temporaryFolder, folder);
  } finally {
    rmSync(temporaryFolder, { recursive: true, force: true });
  }
  return folder;
}

function hashFiles(folder: string): string {
  const hash = createHash('sha256');
  for (const name of readdirSync(folder).sort())
    if (name !== 'node_modules') hash.update(readFileSync(join(folder, name)));
  return hash.digest('hex').slice(0, 12);
}
