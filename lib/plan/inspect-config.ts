// A config imports the code of all jobs, which may open connections or need a compiler. So it is bundled like a function,
// and loaded in a child process. docs/decisions/the-config-builds-the-stack.md has the alternatives.

import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Failure, permanent } from '../core/failure.ts';
import { type Bundle, defineCommonJsGlobals, formatSpecifier } from './bundler.ts';
import type { Inspection } from './describe-config.ts';
import { getOwnFile } from './own-files.ts';

export interface ConfigSource {
  /** The real path of the config. */
  readonly file: string;
  /** Where generated files go. */
  readonly folder: string;
  readonly bundle: Bundle;
}

interface ThrownError {
  readonly message: string;
  readonly stack: string;
  /** Whether lanekeeper threw it. Its message then says what to do. */
  readonly isFailure: boolean;
}

/** Only code that waits at its import, for example for a server, takes this long. */
const timeoutSeconds = 120;

/** @throws Failure `config-invalid` */
export function inspectConfig(
  source: ConfigSource,
  environment: Readonly<Record<string, string>>,
): Inspection {
  const { file, folder, bundle } = source;
  const script = join(folder, `inspect-${randomUUID()}.mjs`);
  const report = `${script}.json`;
  // `NODE_OPTIONS` is meant for Lambda. It may load a layer, which doesn't exist here.
  const { NODE_OPTIONS, ...env } = environment;
  try {
    const modules = listModules(source);
    bundle({
      stdin: { contents: formatScript(source, modules), resolveDir: folder },
      outfile: script,
      // This Node may be older than that of the functions.
      target: `node${process.versions.node}`,
      banner: { js: defineCommonJsGlobals + formatPrelude(report) },
      sourcemap: 'inline',
      sourcesContent: false,
    });
    const { stderr, error } = spawnSync(process.execPath, ['--enable-source-maps', script], {
      env,
      stdio: ['ignore', 'ignore', 'pipe'],
      encoding: 'utf8',
      timeout: timeoutSeconds * 1_000,
    });
    if (!existsSync(report)) {
      const message = `its process ended early or ran for over ${timeoutSeconds} s. ${error?.message ?? stderr}`;
      throw loadFailure(file, [], { message, stack: '', isFailure: false });
    }
    const { inspection, thrown } = JSON.parse(readFileSync(report, 'utf8'));
    if (thrown !== undefined) throw loadFailure(file, modules, thrown);
    return inspection;
  } finally {
    for (const path of [script, report]) rmSync(path, { force: true });
  }
}

/** Lists the project's modules and the packages that the config imports itself, each after those that it imports. */
function listModules({ file, bundle }: ConfigSource): readonly string[] {
  const folder = dirname(file);
  const { inputs, outputs } = bundle({ absWorkingDir: folder, entryPoints: [file], write: false });
  const root = String(Object.values(outputs).find(({ entryPoint }) => entryPoint)?.entryPoint);
  const ownFolder = dirname(getOwnFile('index')) + sep;
  const seen = new Set([root]);
  const isCode = (path: string) =>
    /\.[cm]?[jt]sx?$/.test(path) && !resolve(folder, path).startsWith(ownFolder);
  const isPackage = (path: string) => path.includes('node_modules/');
  const visit = (importer: string): string[] =>
    (inputs[importer]?.imports ?? [])
      .filter(({ path, kind, external }) => !external && kind !== 'dynamic-import' && isCode(path))
      .filter(({ path }) => importer === root || !isPackage(path))
      .flatMap(({ path }) => {
        if (seen.has(path)) return [];
        seen.add(path);
        return [...(isPackage(path) ? [] : visit(path)), resolve(folder, path)];
      });
  return visit(root);
}

/** The config comes first, so that the modules run in the order in which it imports them. */
function formatScript({ file, folder }: ConfigSource, modules: readonly string[]): string {
  const from = (path: string) => `from ${formatSpecifier(folder, path)};`;
  const exports = modules.map((module, index) => `[${JSON.stringify(module)}, module${index}]`);
  return [
    `import * as config ${from(file)}`,
    ...modules.map((module, index) => `import * as module${index} ${from(module)}`),
    `import { inspect } ${from(getOwnFile('plan/describe-config'))}`,
    `lanekeeperReport({ inspection: inspect(config.default, [${exports}]) });`,
  ].join('\n');
}

/** Runs before the bundled modules. The process exits at once, because they may have left timers or sockets open. */
function formatPrelude(report: string): string {
  return `
    Error.stackTraceLimit = 50;
    globalThis.lanekeeperReport = (result) => {
      process.getBuiltinModule('node:fs').writeFileSync(${JSON.stringify(report)}, JSON.stringify(result));
      process.exit();
    };
    process.on('uncaughtException', (error) => lanekeeperReport({
      thrown: { message: String(error?.message ?? error), stack: String(error?.stack), isFailure: error?.name === 'Failure' },
    }));`;
}

function loadFailure(file: string, modules: readonly string[], error: ThrownError): Failure {
  const advice =
    'This code runs when it is imported, which also happens at synthesis, with only the variables that all functions share. Create clients and read files on first use, or add the variable to those of all functions';
  const place = formatThrowingLine(error.stack, [file, ...modules]);
  // A Failure that no line of the project has thrown comes from the checks of a config that did load.
  const isRefused = error.isFailure && place.length === 0;
  const lines = [
    `${file}${isRefused ? '' : " can't be loaded"}: ${error.message}`,
    ...place,
    ...(error.isFailure ? [] : [advice]),
  ];
  return permanent('config-invalid', lines.join('\n'));
}

/** Shows the innermost line of the project's own code in a stack trace. */
function formatThrowingLine(stack: string, modules: readonly string[]): readonly string[] {
  for (const [, location = '', line] of stack.matchAll(/^\s+at (?:.*?\()?(.+):(\d+):\d+\)?$/gm)) {
    const file = location.startsWith('file:') ? fileURLToPath(location) : location;
    if (!modules.includes(file) || file.includes(`${sep}node_modules${sep}`)) continue;
    const code = readFileSync(file, 'utf8').split('\n')[Number(line) - 1]?.trim();
    return [`  at ${file}:${line}`, `    ${code}`];
  }
  return [];
}
