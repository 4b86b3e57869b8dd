import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const tsconfigVariable = 'TSX_TSCONFIG_PATH';

/**
 * Makes tsx compile all files that are loaded afterwards, with the options of the tsconfig that is nearest to `file`.
 *
 * tsc applies options such as `experimentalDecorators` to each imported file. tsx applies them only within `include`,
 * which leaves out the other packages of a workspace. So tsx gets a wider tsconfig, which it reads once, as it starts.
 */
export async function startTsx(tsx: string, file: URL): Promise<void> {
  // biome-ignore lint/style/noProcessEnv: tsx takes the tsconfig for CommonJS only from this variable.
  const env = process.env;
  const tsconfig = env[tsconfigVariable] ? undefined : writeWiderTsconfig(file);
  if (tsconfig) env[tsconfigVariable] = tsconfig;
  try {
    await import(pathToFileURL(tsx).href);
  } finally {
    if (tsconfig) {
      delete env[tsconfigVariable];
      rmSync(tsconfig, { force: true });
    }
  }
}

/** Returns `undefined` if the project has no tsconfig, or is read-only. */
function writeWiderTsconfig(file: URL): string | undefined {
  const folders = listParents(fileURLToPath(file));
  const project = folders.find((folder) => existsSync(join(folder, 'tsconfig.json')));
  if (project === undefined) return undefined;
  // In any other folder, `configDir` in the project's `paths` would change its meaning.
  const path = join(project, `.lanekeeper-tsconfig-${process.pid}`);
  // The root alone is not enough, because a wildcard skips folders whose names begin with a dot.
  const include = folders.map((folder) => join(folder, '**/*'));
  try {
    writeFileSync(path, JSON.stringify({ extends: './tsconfig.json', include, exclude: [] }));
    return path;
  } catch {
    return undefined;
  }
}

function listParents(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...listParents(parent)];
}
