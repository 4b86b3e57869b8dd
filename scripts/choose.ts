// Usage: choose.ts SCRIPT [CHOICE] [ARGUMENT…]
// Runs the command that choices.ts lists for an npm script. With --help or -h, it prints the usage and runs nothing.
import { spawn } from 'node:child_process';
import { type Choice, type Script, scripts, scriptsWithoutChoices } from './choices.ts';
import { exitWithError, waitForExit } from './process.ts';

const [scriptName = '', ...args] = process.argv.slice(2);
const wantsHelp = args.includes('--help') || args.includes('-h');

const script = scripts[scriptName];
if (script === undefined) {
  const onlyChoice =
    scriptsWithoutChoices[scriptName] ??
    exitWithError(`scripts/choices.ts has no script "${scriptName}".`);
  if (wantsHelp) console.log(formatUsage([], onlyChoice));
  else await run(onlyChoice);
} else await runChoice(script);

async function runChoice(script: Script): Promise<void> {
  const givenName = args[0]?.startsWith('-') ? undefined : args.shift();
  if (wantsHelp && givenName === undefined) return console.log(formatChoices(script));

  const name = givenName ?? script.defaultChoice ?? exitWithError(formatChoices(script));
  const choice =
    Object.entries(script.choices).find(([key]) => key === name)?.[1] ??
    exitWithError(`There is no choice "${name}". ${formatChoices(script)}`);
  if (!wantsHelp) return run(choice);
  const description = `${script.description}: ${choice.description}.`;
  console.log(formatUsage([name], { ...choice, description }));
}

async function run({ command }: Choice): Promise<void> {
  // A new user needs `npm run demo` and `npm pack`, so the scripts without choices must not need `sh` on Windows.
  const child =
    process.platform === 'win32' && script === undefined
      ? spawn([command, ...args.map((arg) => `"${arg}"`)].join(' '), {
          shell: true,
          stdio: 'inherit',
        })
      : spawn('sh', ['-c', `${command} "$@"`, 'sh', ...args], { stdio: 'inherit' });
  // The command may have an emulator to stop, so this process waits for it. Ctrl-C reaches the command directly.
  process.on('SIGINT', () => {});
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  process.exitCode = await waitForExit(child);
  if (child.signalCode === null) return;
  // After Ctrl-C, bash stops a surrounding script only if the process that it waits for was killed by that signal too.
  process.removeAllListeners(child.signalCode);
  process.kill(process.pid, child.signalCode);
}

function formatChoices({ description, choices, defaultChoice }: Script): string {
  const lines = Object.entries(choices).map(
    ([key, choice]) =>
      `  ${key.padEnd(14)}${choice.description}${key === defaultChoice ? ' (default)' : ''}`,
  );
  return [
    `Usage: npm run ${scriptName} -- ${defaultChoice ? '[CHOICE]' : 'CHOICE'} [ARGUMENT…]`,
    `${description}. The choices are:`,
    lines.join('\n'),
    `To see the arguments of a choice, run: npm run ${scriptName} -- CHOICE --help`,
  ].join('\n\n');
}

function formatUsage(choiceNames: readonly string[], choice: Choice): string {
  const words = [...choiceNames, choice.args].filter(Boolean).join(' ');
  const firstLine = `Usage: npm run ${scriptName}${words ? ` -- ${words}` : ''}`;
  return [firstLine, choice.description, choice.details?.join('\n')].filter(Boolean).join('\n\n');
}
