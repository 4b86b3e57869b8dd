// Usage: run-large-tool.ts PROGRAM [ARGUMENT…]
// Runs one of the programs in large-tools/package.json. The first run installs them all. They would double the number
// of packages that `npm ci` installs, and neither `npm test` nor the demo needs them.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { installTools } from './install-tools.ts';
import { exitWithError, waitForExit } from './process.ts';

const [program, ...args] = process.argv.slice(2);
if (program === undefined) exitWithError('Usage: run-large-tool.ts PROGRAM [ARGUMENT…]');

const folder = await installTools(join(import.meta.dirname, 'large-tools'));
const path = join(folder, 'node_modules/.bin', program);
process.exitCode = await waitForExit(
  spawn(process.execPath, [path, ...args], { stdio: 'inherit' }),
);
