import { createRequire } from 'node:module';
import { relative, sep } from 'node:path';
import type { BuildFailure, BuildOptions, Message, Metafile } from 'esbuild';
import { fatal } from '../core/failures/failure.ts';
import { toFields } from '../core/values/fields.ts';
import { isInstalled } from './own-files.ts';

/** The options of esbuild that decide how a project's imports are resolved and loaded. */
export type ImportOptions = Pick<
  BuildOptions,
  'alias' | 'conditions' | 'define' | 'external' | 'inject' | 'loader' | 'mainFields' | 'tsconfig'
>;

/** Bundled CommonJS packages use these names, which an ES module lacks. As globals, they collide with nothing. */
export const defineCommonJsGlobals =
  "globalThis.require??=process.getBuiltinModule('node:module').createRequire(import.meta.url);" +
  'globalThis.__dirname??=import.meta.dirname;globalThis.__filename??=import.meta.filename;';

/** Bundles with the project's esbuild, and returns what it has read. */
export type Bundle = (options: BuildOptions) => Metafile;

/**
 * @param file - the config. Errors name it
 * @param warn - gets each of esbuild's warnings, except those about installed packages
 * @throws Failure `package-missing` without esbuild. The result throws `config-invalid` for code that can't be bundled
 */
export function createBundler(
  file: string,
  imports: ImportOptions,
  warn?: (text: string) => void,
): Bundle {
  const esbuild = loadEsbuild(file);
  const isSource = import.meta.url.endsWith('.ts');
  const defaults = {
    bundle: true,
    platform: 'node',
    format: 'esm',
    // Even without `minify`, esbuild renames a class if another file has one of the same name.
    keepNames: true,
    mainFields: ['module', 'main'],
    // In this repository, the package's name must lead to its sources.
    ...(isSource && { conditions: ['lanekeeper-source', 'module'] }),
    ...imports,
    external: ['@aws-sdk/*', ...(imports.external ?? [])],
    logLevel: 'silent',
  } satisfies BuildOptions;
  return (options) => {
    try {
      const { metafile, warnings } = esbuild.buildSync({ ...defaults, ...options, metafile: true });
      if (warn) for (const text of formatOwnWarnings(esbuild, warnings)) warn(text);
      return metafile as Metafile;
    } catch (cause) {
      const { errors }: Partial<BuildFailure> = toFields(cause);
      if (errors === undefined) throw cause;
      const lines = esbuild.formatMessagesSync(errors, { kind: 'error' }).join('').trimEnd();
      throw fatal('config-invalid', `the code of ${file} can't be bundled:\n${lines}`);
    }
  };
}

/** @throws Failure `package-missing` */
function loadEsbuild(file: string): typeof import('esbuild') {
  // In a monorepo, only the package of the stack may have it.
  const from = [file, import.meta.url].find((each) => isInstalled('esbuild', each));
  if (from !== undefined) return createRequire(from)('esbuild');
  const message = `reading ${file} needs esbuild. Run: npm install --save-dev esbuild`;
  throw fatal('package-missing', message);
}

function formatOwnWarnings(esbuild: typeof import('esbuild'), warnings: readonly Message[]) {
  const own = warnings.filter(({ location }) => !location?.file.includes('node_modules/'));
  return esbuild.formatMessagesSync(own, { kind: 'warning' }).map((text) => text.trimEnd());
}

/** Formats a path for an import. It is relative, which keeps the hash of a bundle the same on every machine. */
export function formatSpecifier(folder: string, file: string): string {
  const path = relative(folder, file).replaceAll(sep, '/');
  return JSON.stringify(path.startsWith('../') ? path : `./${path}`);
}
