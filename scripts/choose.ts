// Usage: choose.ts SCRIPT [CHOICE] [ARGUMENT…]
// Runs one of the commands that choices.ts lists for an npm script.
import { spawn } from 'node:child_process';
import { scripts } from './choices.ts';
import { exitWithError, waitForExit } from './process.ts';

const [scriptName = '', ...args] = process.argv.slice(2);
const { choices, defaultChoice } =
  scripts[scriptName] ?? exitWithError(`scripts/choices.ts has no script "${scriptName}".`);

const name = args[0] === undefined || args[0].startsWith('-') ? defaultChoice : args.shift();
const { command } =
  Object.entries(choices).find(([key]) => key === name)?.[1] ?? exitWithError(formatChoices());

const child = spawn('sh', ['-c', `${command} "$@"`, 'sh', ...args], { stdio: 'inherit' });
// The command may have an emulator to stop, so this process waits for it. Ctrl-C reaches the command directly.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => child.kill('SIGTERM'));
process.exitCode = await waitForExit(child);

function formatChoices(): string {
  const problem = name === undefined ? '' : `There is no choice "${name}". `;
  const lines = Object.entries(choices).map(
    ([key, { description }]) =>
      `  ${key.padEnd(14)}${description}${key === defaultChoice ? ' (default)' : ''}`,
  );
  return `${problem}Usage: npm run ${scriptName} -- CHOICE [ARGUMENT…]\n\n${lines.join('\n')}`;
}
