import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { escapeControlCharacters } from '../core/control-characters.ts';
import type { Command, Option, Shell } from './command.ts';
import { reportError, usageError } from './errors.ts';
import { alignColumns, joinParagraphs } from './format.ts';

interface CommandEntry {
  readonly name: string;
  readonly summary: string;
  /** Only the command that runs is loaded, so `init` and `console` start without the AWS SDK. */
  load(): Promise<Command>;
}

/** All commands, under the headings and in the order of `lanekeeper --help`. */
const sections: Readonly<Record<string, readonly CommandEntry[]>> = {
  'The project': [
    {
      name: 'init',
      summary: 'Create a project with a queue handler, a job, a stack and their tests',
      load: async () => (await import('./init.ts')).init,
    },
    {
      name: 'dev',
      summary: 'Run your config on this machine, with the console',
      load: async () => (await import('./dev.ts')).dev,
    },
    {
      name: 'build',
      summary: 'Bundle the functions, and describe them for Terraform',
      load: async () => (await import('./build.ts')).build,
    },
    {
      name: 'postgres sql',
      summary: 'Print the SQL that creates or upgrades the schema in PostgreSQL',
      load: async () => (await import('./postgres.ts')).postgresSql,
    },
  ],
  Looking: [
    {
      name: 'status',
      summary: 'Say which work is failing or late, and why',
      load: async () => (await import('./status.ts')).status,
    },
    {
      name: 'console',
      summary: 'Open a web page that shows and changes jobs and queues',
      load: async () => (await import('./console.ts')).consoleCommand,
    },
    {
      name: 'doctor',
      summary: 'Check the resources of a deployment, without changing them',
      load: async () => (await import('./doctor.ts')).doctor,
    },
  ],
  Jobs: [
    {
      name: 'jobs submit',
      summary: 'Submit a job',
      load: async () => (await import('./jobs-submit.ts')).jobsSubmit,
    },
    {
      name: 'jobs list',
      summary: 'List jobs by status, error, time and group',
      load: async () => (await import('./jobs-list.ts')).jobsList,
    },
    {
      name: 'jobs show',
      summary: 'Show what a job waits for, its errors and its history',
      load: async () => (await import('./jobs-show.ts')).jobsShow,
    },
    {
      name: 'jobs notify',
      summary: 'Send a notification to a job',
      load: async () => (await import('./jobs-submit.ts')).jobsNotify,
    },
    {
      name: 'jobs retry',
      summary: 'Run one job or many again',
      load: async () => (await import('./jobs-change.ts')).jobsRetry,
    },
    {
      name: 'jobs cancel',
      summary: 'Cancel one job or many',
      load: async () => (await import('./jobs-change.ts')).jobsCancel,
    },
    {
      name: 'jobs erase',
      summary: 'Erase the input, results and events of a finished job',
      load: async () => (await import('./jobs-erase.ts')).jobsErase,
    },
  ],
  'Groups of jobs or messages': [
    {
      name: 'groups show',
      summary: 'Say what a group waits for',
      load: async () => (await import('./groups.ts')).groupsShow,
    },
    {
      name: 'groups retry',
      summary: 'Retry the job or message that blocks a group',
      load: async () => (await import('./groups.ts')).groupsRetry,
    },
    {
      name: 'groups skip',
      summary: 'Give up on that job or message, so that the group continues',
      load: async () => (await import('./groups.ts')).groupsSkip,
    },
  ],
  Queues: [
    {
      name: 'queues send',
      summary: 'Send a message',
      load: async () => (await import('./queues.ts')).queuesSend,
    },
    {
      name: 'queues pause',
      summary: 'Stop Lambda from reading a queue, so that its messages wait',
      load: async () => (await import('./pause.ts')).queuesPause,
    },
    {
      name: 'queues resume',
      summary: 'Let Lambda read a paused queue again',
      load: async () => (await import('./pause.ts')).queuesResume,
    },
  ],
  'Dead letters': [
    {
      name: 'dead-letters list',
      summary: 'List the dead letters of a queue, or show one',
      load: async () => (await import('./dead-letters.ts')).deadLettersList,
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
  ],
  'Events, and the outbox in PostgreSQL': [
    {
      name: 'outbox list',
      summary: 'List what could not be sent, and why',
      load: async () => (await import('./outbox.ts')).outboxList,
    },
    {
      name: 'outbox retry',
      summary: 'Send those events again now',
      load: async () => (await import('./outbox.ts')).outboxRetry,
    },
    {
      name: 'outbox drop',
      summary: 'Give up on an event or a row',
      load: async () => (await import('./outbox.ts')).outboxDrop,
    },
    {
      name: 'outbox replay',
      summary: 'Publish old events again, in order',
      load: async () => (await import('./replay.ts')).outboxReplay,
    },
  ],
  'After a restore': [
    {
      name: 'reindex',
      summary: 'Rebuild groups and limits, and apply a changed retention',
      load: async () => (await import('./reindex.ts')).reindex,
    },
  ],
};

export const commands: readonly CommandEntry[] = Object.values(sections).flat();

const examples = [
  'status --stack shop',
  'jobs show invoice inv-7',
  'jobs retry invoice --error TypeError',
  'groups skip payout seller-7',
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
  // What follows `--` is an argument, such as the key `-h`.
  const flags = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv;
  const wantsHelp = flags.includes('--help') || flags.includes('-h');
  if (entry === undefined) return listCommands(argv, shell, wantsHelp);

  const args = argv.slice(entry.name.split(' ').length);
  shell.progress.setDetail(() => entry.name);
  try {
    const command = await entry.load();
    if (wantsHelp) {
      for (const line of formatHelp(entry, command)) shell.print(line);
      return 0;
    }
    const { values, positionals } = parseOptions(command, args);
    checkArgumentCount(command, positionals);
    const result = await command.run(shell, values, positionals);
    return result === 'succeeded' ? 0 : 1;
  } catch (error) {
    return reportError(shell, entry.name, error, flags.includes('--json'));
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
function listCommands(argv: readonly string[], shell: Shell, wantsHelp: boolean): number {
  const words = argv.filter((arg) => !arg.startsWith('-'));
  const subcommands = commands.filter(({ name }) => name.split(' ')[0] === words[0]);
  const isAsked =
    words.length === 0 || words[0] === 'help' || (subcommands.length > 0 && wantsHelp);
  const isIncomplete = subcommands.length > 0 && words.length === 1;
  const problem = isIncomplete
    ? `"${words[0]}" needs a second word`
    : `there is no command "${words.slice(0, 2).join(' ')}"`;
  if (!isAsked && argv.includes('--json')) {
    shell.log(JSON.stringify({ error: 'usage-wrong', message: problem }));
    return 2;
  }
  const width = Math.max(...commands.map(({ name }) => name.length));
  const formatEntries = (entries: readonly CommandEntry[]) =>
    entries.map(({ name, summary }) => `  ${name.padEnd(width)}  ${summary}`);
  const all = [
    ...Object.entries(sections).map(([title, entries]) => [`${title}:`, ...formatEntries(entries)]),
    formatExamples('lanekeeper', examples),
  ];
  const lines = joinParagraphs([
    [isAsked ? 'Usage: lanekeeper COMMAND [NAME] [KEY] [OPTIONS]' : `usage-wrong: ${problem}`],
    ...(subcommands.length > 0 ? [formatEntries(subcommands)] : all),
    ['"lanekeeper COMMAND --help" shows the options of a command, and "--version" the version.'],
  ]);
  for (const line of lines) (isAsked ? shell.print : shell.log)(line);
  return isAsked ? 0 : 2;
}

function formatHelp({ name, summary }: CommandEntry, command: Command): readonly string[] {
  const { arguments: args, options, notes, examples = [] } = command;
  const rows = Object.entries(options).map(([flag, option]) => formatOption(flag, option));
  if (args !== undefined) rows.unshift([args.usage, args.help]);
  return joinParagraphs([
    [`lanekeeper ${name}${args ? ` ${args.usage}` : ''}: ${summary}`],
    alignColumns(rows).map((row) => `  ${row}`),
    notes?.split('\n') ?? [],
    formatExamples(`lanekeeper ${name}`, examples),
  ]);
}

function formatExamples(command: string, endings: readonly string[]): readonly string[] {
  return endings.length === 0 ? [] : ['Examples:', ...endings.map((end) => `  ${command} ${end}`)];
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
