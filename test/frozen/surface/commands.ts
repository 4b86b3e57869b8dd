// Collects the commands and their flags from what `--help` prints, and the exit codes by running commands.

import { runCli } from '../../support/cli.ts';
import { startIncident } from './incident.ts';
import { fact, valueFact } from './surface-file.ts';

export async function collectCommands(): Promise<string[]> {
  const { stdout } = await runCli(['--help']);
  const facts: string[] = [];
  for (const [, command = ''] of stdout.matchAll(/^ +([a-z-]+(?: [a-z-]+)?) {2,}\S/gm)) {
    const help = await runCli([...command.split(' '), '--help']);
    if (help.code === 0)
      facts.push(fact('lanekeeper', command), ...listFlags(command, help.stdout));
  }
  return facts;
}

function listFlags(command: string, help: string): string[] {
  const rows = help.matchAll(/^ +(?:(-\w), )?(--[a-z-]+)( \S+)? {2,}(.+)$/gm);
  return [...rows].flatMap(([, short, flag = '', placeholder, description = '']) => {
    // The help prints the default that the parser fills in. A default of several words is a description, which may be reworded.
    const [, defaultValue] = /\(default: (\S+)\)/.exec(description) ?? [];
    return [
      fact(command, placeholder ? `${flag} VALUE` : flag),
      ...(short ? [fact(command, `${short} for ${flag}`)] : []),
      ...(defaultValue ? [valueFact(command, `${flag} default`, defaultValue)] : []),
    ];
  });
}

/** The command lines whose exit codes the docs promise, by their situation. They run in the incident. */
const situations: Readonly<Record<string, string>> = {
  'the help is printed': '--help',
  'the help is printed with the short flag': 'jobs list -h',
  'the version is printed': '--version',
  'the command succeeds': 'jobs list invoice',
  'the command is unknown': 'jobs juggle',
  'a flag is unknown': 'jobs list invoice --juggle',
  'a value is wrong': 'jobs list invoice --limit many',
  'an argument is missing': 'jobs list',
  'a name is unknown': 'jobs list juggle',
  'the job does not exist': 'jobs show invoice missing',
  'something needs attention': 'status',
  'nothing needs attention': 'status idle',
  'nobody can confirm': 'dead-letters purge orders --all',
  'a dry run needs no confirmation': 'dead-letters purge orders --all --dry-run',
  'no dead letter has the id to purge': 'dead-letters purge orders --id missing --yes',
  'no dead letter has the id to redrive': 'dead-letters redrive orders --id missing --yes',
};

export async function collectExitCodes(): Promise<string[]> {
  const { run } = await startIncident();
  const facts: string[] = [];
  for (const [situation, line] of Object.entries(situations))
    facts.push(valueFact(situation, line, (await run(line)).code));
  return facts;
}
