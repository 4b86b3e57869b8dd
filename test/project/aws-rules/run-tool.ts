// These tools have their own package.json and run in their own processes, because iam-simulate is under the AGPL.
// No file outside the folder `tools` may import them.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { installTools } from '../../../scripts/install-tools.ts';

// This runs on import, where no test's timeout applies.
export const toolsFolder = await installTools(join(import.meta.dirname, 'tools'));

/** Runs a script of the folder `tools`, which reads JSON and prints JSON. */
export async function runTool<Output>(script: string, input: unknown): Promise<Output> {
  const running = promisify(execFile)(process.execPath, [join(toolsFolder, script)], {
    maxBuffer: 2 ** 26,
  });
  running.child.stdin?.end(JSON.stringify(input));
  return JSON.parse((await running).stdout);
}
