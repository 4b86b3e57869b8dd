import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { escapeControlCharacters } from '../core/control-characters.ts';
import type { Command, Option, Shell } from './command.ts';
import { reportError, usageError } from './errors.ts';
import { alignColumns } from './format.ts';

interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  /** Only the command that runs is loaded, so `init` and `console` start without the AWS SDK. */
  load(): Promise<Command>;
}

/** All commands, in the order of `lanekeeper --help`. */
export const commands: readonly CommandEntry[] = [
  {
    name: 'init',
    summary: 'Create a project with a queue handler, a job, a stack and their tests',
    load: async () => (await import('./init.ts')).init,
  },
  {
    name: 'console',
    summary: 'Open a web page that shows and changes the jobs and queues of a deployment',
    load: async () => (await import('./console.ts')).consoleCommand,
  },
  {
    name: 'dev',
    summary: 'Run the jobs and handlers of lanekeeper.config.ts on this machine, with the console',
    load: async () => (await import('./dev.ts')).dev,
  },
  {
    name: 'build',
    summary: 'Bundle the functions of lanekeeper.config.ts, and describe them for Terraform',
    load: async () => (await import('./build.ts')).build,
  },
  {
    name: 'doctor',
    summary: 'Check a deployment for problems, without changing it',
    load: async () => (await import('./doctor.ts')).doctor,
  },
  {
    name: 'jobs submit',
    summary: 'Submit a job of lanekeeper.config.ts',
    load: async () => (await import('./jobs-submit.ts')).jobsSubmit,
  },
  {
    name: 'jobs list',
    summary: 'List the jobs with one name, by status, group, failure code and age',
    load: async () => (await import('./jobs-list.ts')).jobsList,
  },
  {
    name: 'jobs show',
    summary: 'Show a job and its history',
    load: async () => (await import('./jobs-show.ts')).jobsShow,
  },
  {
    name: 'jobs notify',
    summary: 'Send a notification to a job, which wakes up if it waits for it',
    load: async () => (await import('./jobs-notify.ts')).jobsNotify,
  },
  {
    name: 'jobs cancel',
    summary: 'Cancel a queued or waiting job, or request that a running job stops',
    load: async () => (await import('./jobs-change.ts')).jobsCancel,
  },
  {
    name: 'jobs retry',
    summary: 'Run failed jobs again, end retry delays, or take a job from its worker',
    load: async () => (await import('./jobs-retry.ts')).jobsRetry,
  },
  {
    name: 'jobs erase',
    summary: 'Erase the input, results and events of a job that has ended',
    load: async () => (await import('./jobs-change.ts')).jobsErase,
  },
  {
    name: 'schedules list',
    summary: 'List schedules with their last and next tick',
    load: async () => (await import('./schedules.ts')).schedulesList,
  },
  {
    name: 'queues list',
    summary: 'Count the messages and dead letters of each queue',
    load: async () => (await import('./queues.ts')).queuesList,
  },
  {
    name: 'queues send',
    summary: 'Send a message to a queue',
    load: async () => (await import('./queues.ts')).queuesSend,
  },
  {
    name: 'pause',
    summary: 'Stop Lambda from reading a queue, so that its messages wait',
    load: async () => (await import('./pause.ts')).pause,
  },
  {
    name: 'resume',
    summary: 'Let Lambda read a paused queue again',
    load: async () => (await import('./pause.ts')).resume,
  },
  {
    name: 'dead-letters list',
    summary: 'List the dead letters of a queue',
    load: async () => (await import('./dead-letters.ts')).deadLettersList,
  },
  {
    name: 'dead-letters show',
    summary: 'Show a dead letter with its body',
    load: async () => (await import('./dead-letters.ts')).deadLettersShow,
  },
  {
    name: 'dead-letters redrive',
    summary: 'Send dead letters back to their queue, each group in order',
    load: async () => (await import('./dead-letters.ts')).deadLettersRedrive,
  },
  {
    name: 'dead-letters purge',
    summary: 'Delete dead letters permanently',
    load: async () => (await import('./dead-letters.ts')).deadLettersPurge,
  },
  {
    name: 'outbox backlog',
    summary: 'List the events that their target has not accepted',
    load: async () => (await import('./outbox.ts')).outboxBacklog,
  },
  {
    name: 'outbox retry',
    summary: 'Send the events of the backlog again now',
    load: async () => (await import('./outbox.ts')).outboxRetry,
  },
  {
    name: 'outbox drop',
    summary: 'Give up on an event of the backlog',
    load: async () => (await import('./outbox.ts')).outboxDrop,
  },
  {
    name: 'postgres sql',
    summary: 'Print the SQL that creates or upgrades the schema in PostgreSQL',
    load: async () => (await import('./postgres.ts')).postgresSql,
  },
  {
    name: 'postgres backlog',
    summary: 'List the rows in the outbox in PostgreSQL, and what blocks them',
    load: async () => (await import('./postgres.ts')).postgresBacklog,
  },
  {
    name: 'postgres retry',
    summary: 'Let the relay try the blocked groups again',
    load: async () => (await import('./postgres.ts')).postgresRetry,
  },
  {
    name: 'postgres drop',
    summary: 'Print a row of the outbox in PostgreSQL, and delete it',
    load: async () => (await import('./postgres.ts')).postgresDrop,
  },
  {
    name: 'reindex',
    summary: 'Apply a changed retention, and rebuild groups and limits after a restore',
    load: async () => (await import('./reindex.ts')).reindex,
  },
  {
    name: 'replay',
    summary: 'Publish the events of a job, a group or a time range again, in order',
    load: async () => (await import('./replay.ts')).replay,
  },
];

/** Runs the command that `argv` starts with. Returns the exit code: 0 for success, 1 for failure, 2 for wrong usage. */
export async function runCommand(argv: readonly string[], rawShell: Shell): Promise<number> {
  const shell = escapeOutput(rawShell);
  if (argv[0] === '--version') {
    const packageJson = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
    shell.print(JSON.parse(packageJson).version);
    return 0;
  }
  const entry = commands.find(({ name }) => name.split(' ').every((word, i) => argv[i] === word));
  if (entry === undefined) return listCommands(argv, shell);

  const args = argv.slice(entry.name.split(' ').length);
  shell.progress.setDetail(() => entry.name);
  try {
    const command = await entry.load();
    if (args.includes('--help')) {
      for (const line of formatHelp(entry, command)) shell.print(line);
      return 0;
    }
    const { values, positionals } = parseOptions(command, args);
    checkArgumentCount(command, positionals);
    const result = await command.run(shell, values, positionals);
    return result === 'succeeded' ? 0 : 1;
  } catch (error) {
    return reportError(shell, entry.name, error);
  }
}

/** Keys, reasons and bodies come from outside, and their control characters could erase or forge lines. */
function escapeOutput(shell: Shell): Shell {
  return {
    ...shell,
    print: (line) => shell.print(escapeControlCharacters(line)),
    log: (line) => shell.log(escapeControlCharacters(line)),
  };
}

/** Lists the subcommands of a word such as `jobs`, or else all commands. Returns the exit code. */
function listCommands(argv: readonly string[], shell: Shell): number {
  const words = argv.filter((arg) => !arg.startsWith('-'));
  const subcommands = commands.filter(({ name }) => name.split(' ')[0] === words[0]);
  const entries = subcommands.length > 0 ? subcommands : commands;
  const list = [
    ...alignColumns(entries.map(({ name, summary }) => [`  lanekeeper ${name}`, summary])),
    '',
    'Run "lanekeeper COMMAND --help" for the options of a command, or "lanekeeper --version".',
  ];

  if (words.length === 0 || (subcommands.length > 0 && argv.includes('--help'))) {
    for (const line of list) shell.print(line);
    return 0;
  }
  shell.log(`usage-wrong: there is no command "${words.slice(0, 2).join(' ')}"`);
  for (const line of list) shell.log(line);
  return 2;
}

function formatHelp({ name, summary }: CommandEntry, command: Command): readonly string[] {
  const rows = Object.entries(command.options).map(([flag, option]) => formatOption(flag, option));
  if (command.arguments !== undefined)
    rows.unshift([command.arguments.usage, command.arguments.help]);
  const lines = [
    `lanekeeper ${name}: ${summary}`,
    '',
    ...alignColumns(rows).map((row) => `  ${row}`),
  ];
  if (command.notes !== undefined) lines.push('', ...command.notes.split('\n'));
  return lines;
}

function formatOption(flag: string, option: Option): readonly [usage: string, help: string] {
  if (option.type === 'boolean')
    return [option.default ? `--no-${flag}` : `--${flag}`, option.help];
  const suffix = option.default === undefined ? '' : ` (default: ${option.default})`;
  return [`--${flag} ${option.value}`, `${option.help}${suffix}`];
}

function parseOptions({ options }: Command, args: string[]) {
  try {
    return parseArgs({ args, options, allowPositionals: true, allowNegative: true });
  } catch (error) {
    // The rest of Node's message explains at length how to pass an argument that starts with a dash.
    const [firstSentence = ''] = (error as Error).message.split('. ');
    const isArgument = /^Unknown option '-[^-]/.test(firstSentence);
    const advice = '. Put arguments that begin with a dash last, after --';
    throw usageError(isArgument ? firstSentence + advice : firstSentence, error);
  }
}

function checkArgumentCount(command: Command, args: readonly string[]): void {
  const { usage, min, max } = command.arguments ?? { usage: 'no arguments', min: 0, max: 0 };
  if (args.length >= min && args.length <= max) return;
  const actual = args.length === 0 ? 'no arguments' : JSON.stringify(args.join(' '));
  throw usageError(`expected ${usage}, got ${actual}`);
}
