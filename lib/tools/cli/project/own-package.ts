// The lanekeeper package that is running. `init` reads its starter and its versions, and packs a copy for the new project.

import { exec } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { usageError } from '../errors.ts';

export interface OwnManifest {
  readonly version: string;
  readonly private?: boolean;
  readonly files: readonly string[];
  readonly devDependencies: Readonly<Record<string, string>>;
}

export const packageRoot: string = fileURLToPath(new URL('../../../../', import.meta.url));

export function readOwnManifest(): OwnManifest {
  return JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'));
}

/** Packs the running package with `npm pack`, no matter whether it was installed from git or from a tarball. */
export async function packOwnPackage(env: NodeJS.ProcessEnv): Promise<Uint8Array> {
  if (import.meta.url.endsWith('.ts'))
    throw usageError(
      'lanekeeper is running from its source, so it has no built package to copy. Run "npm pack" in its repository, and pass the tarball with --from',
    );
  const manifest = readOwnManifest();
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-pack-'));
  try {
    // We pack a copy because pnpm installs equal files as hard links to each other. npm would pack those files as links,
    // and then leave them out when it installs the tarball.
    copyOwnPackage(folder, manifest);
    await runNpmPack(folder, env);
    return readFileSync(join(folder, `lanekeeper-${manifest.version}.tgz`));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function copyOwnPackage(folder: string, manifest: OwnManifest): void {
  const paths = ['README.md', 'LICENSE', ...manifest.files].filter((path) =>
    existsSync(join(packageRoot, path)),
  );
  for (const path of paths)
    cpSync(join(packageRoot, path), join(folder, path), {
      recursive: true,
      dereference: true,
      filter: (source) => basename(source) !== 'node_modules',
    });
  // The scripts would try to build the package again, which works only in the repository.
  const withoutScripts = { ...manifest, scripts: undefined };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(withoutScripts, undefined, 2)}\n`);
}

async function runNpmPack(cwd: string, env: NodeJS.ProcessEnv): Promise<void> {
  try {
    await promisify(exec)('npm pack --loglevel=error --pack-destination=.', { cwd, env });
  } catch (error) {
    const reason = error instanceof Error ? error.message.trim() : String(error);
    throw usageError(
      `init needs npm to copy lanekeeper into the project. ${reason}\nPass lanekeeper's tarball or git URL with --from instead`,
    );
  }
}
