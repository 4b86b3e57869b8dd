import { existsSync, realpathSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { fatal } from '../../core/failures/failure.ts';
import { toFields } from '../../core/values/fields.ts';
import { type Config, defineConfig } from '../../plan/config/config.ts';
import { findFile } from '../../plan/entries.ts';
import type { Wrap } from '../../queues/wrap.ts';
import { startTsx } from './start-tsx.ts';

const configFileNames: readonly string[] = ['ts', 'mts', 'js', 'mjs'].map(
  (extension) => `lanekeeper.config.${extension}`,
);

/** Loads the config that a command's `--config` names, or else the one in its folder. */
export function loadProjectConfig(shell: { cwd: string; configPath?: string | undefined }) {
  return loadConfig(pathToFileURL(findConfigFile(shell.configPath, shell.cwd)));
}

/** Returns the absolute path of the config. Without `path`, it tries the default names in `cwd`. */
export function findConfigFile(path: string | undefined, cwd: string): string {
  const possibleFiles = (path === undefined ? configFileNames : [path]).map((name) =>
    resolve(cwd, name),
  );
  const file = possibleFiles.find((each) => existsSync(each) && statSync(each).isFile());
  if (file !== undefined) return file;
  throw fatal(
    'config-missing',
    path === undefined
      ? `there is no ${configFileNames[0]} in ${cwd}. Create one with "export default defineConfig({ jobs: [...] })", or pass --config`
      : `there is no file ${possibleFiles[0]}`,
  );
}

/**
 * Imports a project's config: with the project's tsx if it has one, and otherwise with Node alone.
 *
 * @throws Failure `config-invalid` or `setting-unknown`, or the error that the file throws
 */
export async function loadConfig(file: URL): Promise<Config> {
  const config = await importDefault(file);
  if (typeof config === 'object' && config !== null) return defineConfig(config);
  throw fatal(
    'config-invalid',
    `${file.pathname} must export a config as its default: export default defineConfig({ jobs: [...] })`,
  );
}

/**
 * Imports the function that the config names in `wrap`.
 *
 * @throws Failure `config-invalid`, or the error that the file throws
 */
export async function loadWrap(
  configFile: string,
  { wrap: path }: Config,
): Promise<Wrap | undefined> {
  if (!path) return undefined;
  const file = findFile({ file: realpathSync(configFile) }, 'wrap', path);
  const wrap = await importDefault(pathToFileURL(file));
  if (typeof wrap === 'function') return wrap as Wrap;
  throw fatal(
    'config-invalid',
    `${file} must have a function as its default export, for example: export default (definition) => middy(createHandler(definition), { timeoutEarlyInMillis: 0 })`,
  );
}

async function importDefault(file: URL): Promise<unknown> {
  const { default: exported } = await importFile(file);
  // The default export of a file that was compiled to CommonJS is the object with all its exports.
  return toFields(exported)['__esModule'] ? toFields(exported)['default'] : exported;
}

async function importFile(file: URL): Promise<{ readonly default?: unknown }> {
  const tsx = findTsx(file);
  if (tsx !== undefined) await startTsx(tsx, file);
  try {
    return await import(file.href);
  } catch (cause) {
    if (tsx !== undefined || !(cause instanceof Error && mayNeedCompiler(cause))) throw cause;
    throw fatal(
      'config-invalid',
      `Node ${process.version} can't load ${file.pathname}: ${cause.message}. If your TypeScript needs a compiler, run: npm install --save-dev tsx`,
      { cause },
    );
  }
}

function findTsx(file: URL): string | undefined {
  try {
    return createRequire(file).resolve('tsx');
  } catch {
    return undefined;
  }
}

/** Node can't run TypeScript with enums, decorators, `import` in CommonJS, or paths without `.ts`. */
function mayNeedCompiler(error: Error): boolean {
  const codes =
    /^ERR_(UNKNOWN_FILE_EXTENSION|MODULE_NOT_FOUND|UNSUPPORTED_(DIR_IMPORT|TYPESCRIPT_SYNTAX))$/;
  return (
    codes.test(Reflect.get(error, 'code')) ||
    /outside a module|Invalid or unexpected token/.test(error.message)
  );
}
