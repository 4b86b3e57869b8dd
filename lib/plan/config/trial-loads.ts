/*
 * Loads the user's config several times with different environment variables, for deciding-variables.ts. Each such
 * *trial* runs the script of inspect-config.ts in a child process, and also records which variables the code reads.
 */

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createBundler, defineCommonJsGlobals } from '../bundler.ts';
import type { Inspection } from './describe-config.ts';
import { formatInspectionScript } from './inspect-config.ts';

interface Trial {
  /** It is `undefined` if the config didn't load. */
  readonly inspection?: Inspection;
  /** The variables that the code has asked for, including those that aren't set. */
  readonly readNames: readonly string[];
}

export interface Trials {
  /** The bundled code of the config. */
  readonly code: string;
  /** Loads the config. A variable whose value is `undefined` isn't set. */
  run(environment: Readonly<Record<string, string | undefined>>): Promise<Trial>;
  /**
   * Loads the config, and returns the variables that it asks for by name, also from a copy such as
   * `{ ...process.env }`. Unlike `readNames`, the result leaves out those that the code only lists or copies.
   */
  listRequestedNames(environment: Readonly<Record<string, string>>): Promise<readonly string[]>;
}

/** The time limit of one trial. It is for code that keeps waiting for a server, which a trial can't reach. */
const timeoutSeconds = 30;

/** Matches the words in capitals, which is how variables are usually named. */
export const capitalWords = /\b[A-Z][A-Z\d_]+\b/g;

/** The variable that turns on `watchCopies`. */
const copyMarker = 'LANEKEEPER_WATCH_COPIES';

/**
 * The part of the prelude that records reads from a copy of `process.env`. A copy is a plain object, so our proxy
 * doesn't see those reads. We therefore let the proxy list only the marker, which identifies a copy. Any other read
 * from the copy then reaches `Object.prototype`, where we put a getter for each name that could be a variable.
 */
const watchCopies = `
  traps.ownKeys = () => ['${copyMarker}'];
  const code = process.getBuiltinModule('node:fs').readFileSync(import.meta.filename, 'utf8');
  const readOwn = record((variables, name) => Object.getOwnPropertyDescriptor(variables, name)?.value);
  for (const name of new Set([code, ...Object.keys(variables)].join(' ').match(${capitalWords})))
    Object.defineProperty(Object.prototype, name, {
      get() {
        return Object.hasOwn(this, '${copyMarker}') ? readOwn(variables, name) : undefined;
      },
      set(value) {
        Reflect.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
      },
    });`;

/**
 * The code that runs before the user's modules. Its argument is the path of the report.
 *
 * No socket connects, because a trial has made-up values. Code that logs in while it is imported could otherwise lock
 * an account with a wrong password, or send the right password to a wrong host.
 */
const prelude = `{
  const report = process.argv.pop();
  const readNames = new Set();
  const record = (read) => (variables, name) => {
    if (typeof name === 'string') readNames.add(name);
    return read(variables, name);
  };
  const variables = process.env;
  const traps = {
    get: record(Reflect.get),
    has: record(Reflect.has),
    getOwnPropertyDescriptor: record(Reflect.getOwnPropertyDescriptor),
    set: (variables, name, value) => Reflect.set(variables, name, value),
  };
  if (variables.${copyMarker}) {${watchCopies}}
  process.env = new Proxy(variables, traps);
  process.getBuiltinModule('node:module').syncBuiltinESMExports();
  process.getBuiltinModule('node:net').Socket.prototype.connect = function () {
    this.connecting = true;
    return this;
  };
  let result = {};
  globalThis.lanekeeperReport = (reported) => {
    result = reported;
    process.exit();
  };
  process.on('exit', () => {
    const json = JSON.stringify({ ...result, readNames: [...readNames] });
    process.getBuiltinModule('node:fs').writeFileSync(report, json);
  });
}`;

/** Bundles the config at `file` once, for all trials of `use`. `readProject` must have read that config before. */
export async function withTrials<Result>(
  file: string,
  use: (trials: Trials) => Promise<Result>,
): Promise<Result> {
  const folder = join(dirname(file), '.lanekeeper');
  const bundle = createBundler(file, {});
  // The script is in the same folder as that of inspect-config.ts, so that it finds the same files by relative paths.
  const script = join(folder, `trial-${randomUUID()}.mjs`);
  const scratch = mkdtempSync(join(folder, 'trials-'));
  try {
    bundle({
      stdin: { contents: formatInspectionScript({ file, folder, bundle }), resolveDir: folder },
      outfile: script,
      target: `node${process.versions.node}`,
      banner: { js: defineCommonJsGlobals + prelude },
    });
    const run: Trials['run'] = (environment) =>
      // With a compile cache, only the first trial has to compile the script.
      runTrial(script, join(scratch, randomUUID()), {
        ...environment,
        NODE_COMPILE_CACHE: scratch,
      });
    return await use({
      code: readFileSync(script, 'utf8'),
      run,
      listRequestedNames: async (environment) =>
        (await run({ ...environment, [copyMarker]: '1' })).readNames,
    });
  } finally {
    for (const path of [script, scratch]) rmSync(path, { recursive: true, force: true });
  }
}

async function runTrial(
  script: string,
  report: string,
  // As in inspect-config.ts, we drop `NODE_OPTIONS`, because it is meant for Lambda.
  { NODE_OPTIONS, ...env }: Readonly<Record<string, string | undefined>>,
): Promise<Trial> {
  const child = spawn(process.execPath, [script, report], {
    env,
    stdio: 'ignore',
    timeout: timeoutSeconds * 1_000,
    killSignal: 'SIGKILL',
  });
  await once(child, 'exit');
  return existsSync(report) ? JSON.parse(readFileSync(report, 'utf8')) : { readNames: [] };
}
