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
}

/** The time limit of one trial. It is for code that keeps waiting for a server, which a trial can't reach. */
const timeoutSeconds = 30;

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
  process.env = new Proxy(process.env, {
    get: record(Reflect.get),
    has: record(Reflect.has),
    getOwnPropertyDescriptor: record(Reflect.getOwnPropertyDescriptor),
    set: (variables, name, value) => Reflect.set(variables, name, value),
  });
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
    return await use({
      code: readFileSync(script, 'utf8'),
      run: (environment) =>
        runTrial(script, join(scratch, randomUUID()), {
          ...environment,
          // With this cache, only the first trial has to compile the script.
          NODE_COMPILE_CACHE: scratch,
        }),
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
