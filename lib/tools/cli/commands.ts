/*
 * The dispatcher of the `lanekeeper` command line. It finds the command that the user has typed, parses its options and
 * runs it, or prints help. A command receives a `Shell`, which holds the environment and the functions for printing.
 */

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { environmentVariables } from '../../core/resources/environment.ts';
import { escapeControlCharacters } from '../../core/values/control-characters.ts';
import { completeCommands } from '../operations/action.ts';
import { say, type Text } from '../operations/text.ts';
import type { Command, Option, Shell } from './command.ts';
import { reportError, usageError } from './errors.ts';
import { formatFields, joinParagraphs, wrapText } from './format.ts';
import { formatHints } from './hints.ts';

/** What `lanekeeper --help` prints. Each command's own help also takes its one-line summary from this text. */
const usage = `Usage: lanekeeper COMMAND [NAME] [KEY] [OPTIONS]

The project:
  init                  Create a project with a queue handler, a job, a stack and their tests
  dev                   Run your config on this machine, with the console
  build                 Bundle the functions, and describe them for Terraform
  postgres sql          Print the SQL that creates or upgrades the schema in PostgreSQL

Looking:
  status                Say which work is failing or late, and why
  console               Open a web page that shows and changes jobs and queues
  doctor                Check the resources of a deployment, without changing them

Jobs:
  jobs submit           Submit a job
  jobs list             List jobs by status, error, time, group and tenant
  jobs show             Show what a job waits for, its errors and its history
  jobs notify           Send a notification to a job
  jobs retry            Run one job or many again
  jobs cancel           Cancel one job or many
  jobs erase            Erase the input, results and events of a finished job
  jobs reset-version    Make a debounce key forget its highest version

Groups of jobs or messages:
  groups show           Say what a group waits for
  groups retry          Retry the job or message that blocks a group
  groups skip           Give up on the job or message that blocks a group

Schedules:
  schedules list        List schedules by job, tenant and problem
  schedules show        Show a schedule's next run, its last job and its lost runs
  schedules remove      Remove one dynamic schedule or many

Tenants:
  tenants show          Show whether a tenant is open, closed or erased
  tenants close         Cancel a tenant's unfinished jobs, and refuse its new ones
  tenants erase         Close a tenant, and delete all its jobs permanently
  tenants reopen        Accept a closed tenant's jobs again

Queues:
  queues send           Send a message
  queues pause          Stop Lambda from reading a queue, so that its messages wait
  queues resume         Let Lambda read a paused queue again

Dead letters:
  dead-letters list     List the dead letters of a queue, or show one
  dead-letters redrive  Send dead letters back to their queue, each group in order
  dead-letters purge    Delete dead letters permanently

Events, and the outbox in PostgreSQL:
  outbox list           List the events that could not be published, and why
  outbox retry          Try now to publish the events that are waiting
  outbox drop           Give up on an event that could not be published
  outbox replay         Publish old events again, in order

After a restore:
  reindex               Rebuild groups and limits, and apply a new retention or tenant

Examples:
  lanekeeper status --stack shop
  lanekeeper jobs show invoice inv-7
  lanekeeper jobs retry invoice --error TypeError.56f223
  lanekeeper groups skip payout seller-7

The docs of the installed version are in node_modules/lanekeeper/docs/index.md`;

/** We import only the command that runs, so that `init`, for example, can start without loading the AWS SDK. */
const loaders: Readonly<Record<string, () => Promise<Command>>> = {
  init: async () => (await import('./project/init.ts')).init,
  dev: async () => (await import('./project/dev.ts')).dev,
  build: async () => (await import('./project/build.ts')).build,
  'postgres sql': async () => (await import('./postgres.ts')).postgresSql,
  status: async () => (await import('./status.ts')).status,
  console: async () => (await import('./console.ts')).consoleCommand,
  doctor: async () => (await import('./doctor.ts')).doctor,
  'jobs submit': async () => (await import('./jobs/submit.ts')).jobsSubmit,
  'jobs list': async () => (await import('./jobs/list.ts')).jobsList,
  'jobs show': async () => (await import('./jobs/show.ts')).jobsShow,
  'jobs notify': async () => (await import('./jobs/submit.ts')).jobsNotify,
  'jobs retry': async () => (await import('./jobs/change.ts')).jobsRetry,
  'jobs cancel': async () => (await import('./jobs/change.ts')).jobsCancel,
  'jobs erase': async () => (await import('./jobs/erase.ts')).jobsErase,
  'jobs reset-version': async () => (await import('./jobs/reset-version.ts')).jobsResetVersion,
  'groups show': async () => (await import('./groups.ts')).groupsShow,
  'groups retry': async () => (await import('./groups.ts')).groupsRetry,
  'groups skip': async () => (await import('./groups.ts')).groupsSkip,
  'schedules list': async () => (await import('./schedules.ts')).schedulesList,
  'schedules show': async () => (await import('./schedules.ts')).schedulesShow,
  'schedules remove': async () => (await import('./schedules.ts')).schedulesRemove,
  'tenants show': async () => (await import('./tenants.ts')).tenantsShow,
  'tenants close': async () => (await import('./tenants.ts')).tenantsClose,
  'tenants erase': async () => (await import('./tenants.ts')).tenantsErase,
  'tenants reopen': async () => (await import('./tenants.ts')).tenantsReopen,
  'queues send': async () => (await import('./queues/queues.ts')).queuesSend,
  'queues pause': async () => (await import('./queues/pause.ts')).queuesPause,
  'queues resume': async () => (await import('./queues/pause.ts')).queuesResume,
  'dead-letters list': async () => (await import('./queues/dead-letters.ts')).deadLettersList,
  'dead-letters redrive': async () => (await import('./queues/dead-letters.ts')).deadLettersRedrive,
  'dead-letters purge': async () => (await import('./queues/dead-letters.ts')).deadLettersPurge,
  'outbox list': async () => (await import('./outbox/outbox.ts')).outboxList,
  'outbox retry': async () => (await import('./outbox/outbox.ts')).outboxRetry,
  'outbox drop': async () => (await import('./outbox/outbox.ts')).outboxDrop,
  'outbox replay': async () => (await import('./outbox/replay.ts')).outboxReplay,
  reindex: async () => (await import('./reindex.ts')).reindex,
};

export const commands = Object.entries(loaders).map(([name, load]) => ({ name, load }));

/**
 * Our output often suggests a command to run next. That command must repeat some of the user's options in order to
 * reach the same deployment (`commandOptions`, such as `--stack shop`) and the same config file.
 */
type RepeatedOptions = Pick<Shell, 'commandOptions' | 'configPath'>;

/** The part of a `Shell` that the process provides. `runCommand` adds the rest after it has parsed the options. */
type Host = Omit<Shell, 'printResult' | 'printList' | 'logHints' | keyof RepeatedOptions>;

/** Runs the command that `argv` starts with. Returns the exit code: 0 for success, 1 for failure, 2 for wrong usage. */
export async function runCommand(argv: readonly string[], rawShell: Host): Promise<number> {
  const shell = escapeOutput(rawShell);
  if (argv[0] === '--version') {
    const packageJson = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8');
    shell.print(JSON.parse(packageJson).version);
    return 0;
  }
  const match = commands.find(({ name }) => name.split(' ').every((word, i) => argv[i] === word));
  // Everything after `--` is a positional argument, even if it looks like a flag, such as a job whose key is `-h`.
  const flags = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv;
  const wantsHelp = flags.includes('--help') || flags.includes('-h');
  if (match === undefined) return listCommands(argv, shell, wantsHelp);

  const args = argv.slice(match.name.split(' ').length);
  // Show the command's name in the progress indicator, or turn the indicator off if the output is JSON.
  shell.progress.setDetail(() => match.name);
  if (flags.includes('--json')) shell.progress.end();
  let repeated: RepeatedOptions = { commandOptions: [] };
  try {
    const command = await match.load();
    if (wantsHelp) {
      for (const line of formatHelp(shell, match.name, command)) shell.print(line);
      return 0;
    }
    const { values, positionals, tokens } = parseOptions(command, args);
    checkOptionValues(tokens);
    const configPath = values['config']?.toString();
    repeated = { commandOptions: listDeploymentFlags(shell, values), configPath };
    checkArgumentCount(command, positionals);
    const printing = addPrinters(shell, values['json'] === true);
    const result = await command.run({ ...printing, ...repeated }, values, positionals);
    return result === 'succeeded' ? 0 : 1;
  } catch (error) {
    return reportError({ ...shell, ...repeated }, match.name, error, flags.includes('--json'));
  }
}

/**
 * Returns a shell that escapes control characters in all output. We print untrusted text, such as job keys and message
 * bodies, whose control characters could otherwise erase or forge lines in the terminal.
 */
function escapeOutput(shell: Host): Host {
  const { ask } = shell;
  return {
    ...shell,
    ask: ask && ((question) => ask(escapeControlCharacters(question))),
    print: (line) => shell.print(escapeControlCharacters(line)),
    log: (line) => shell.log(escapeControlCharacters(line)),
  };
}

/**
 * Returns the flags that a suggested command needs to reach the same deployment, such as `['--stack', 'shop']`. The
 * user may have set AWS_REGION or AWS_ENDPOINT_URL for the current command alone, so we turn those into flags too.
 */
function listDeploymentFlags({ env }: Host, { stack, region, endpoint }: Record<string, unknown>) {
  const flags = { stack, region, endpoint };
  const envSelectsDeployment = env[environmentVariables.targets] && !env[environmentVariables.dev];
  // We add no region if the command may be meant for `lanekeeper dev`, because `--region` makes a command ignore `dev`.
  if (stack || envSelectsDeployment) {
    flags.region ??= env['AWS_REGION'];
    // The command line falls back to AWS_DEFAULT_REGION only when it connects to an emulator.
    const usesEmulator = Boolean(endpoint ?? env['AWS_ENDPOINT_URL']);
    if (usesEmulator) flags.region ??= env['AWS_DEFAULT_REGION'];
  }
  if (stack) flags.endpoint ??= env['AWS_ENDPOINT_URL'];
  return Object.entries(flags).flatMap(([flag, value]) => (value ? [`--${flag}`, `${value}`] : []));
}

/** Adds the functions that print a command's result, either as lines of text or as one line of JSON for each item. */
function addPrinters(host: Host, asJson: boolean): Omit<Shell, keyof RepeatedOptions> {
  const printList: Shell['printList'] = (items, lines) => {
    for (const line of asJson ? items.map((item) => JSON.stringify(item)) : lines) host.print(line);
  };
  const logHints: Shell['logHints'] = (hints) => {
    if (asJson || hints.length === 0) return;
    for (const line of ['', ...formatHints(hints, host.columns)]) host.log(line);
  };
  return {
    ...host,
    printList,
    printResult: (result, lines) => printList([result], lines),
    logHints,
  };
}

/**
 * Handles arguments that match no command, by listing the subcommands of a word such as `jobs`, or else all commands.
 * Returns the exit code, which is 0 if the user wanted help, and 2 if they have typed an unknown command.
 */
function listCommands(argv: readonly string[], shell: Host, wantsHelp: boolean): number {
  const words = argv.filter((arg) => !arg.startsWith('-'));
  const [first = 'help'] = words;
  const subcommands = findUsageLines(first);
  const all = usage.replaceAll('  lanekeeper ', () => `  ${shell.program} `).split('\n');
  const list = [
    ...(subcommands.length > 0 ? subcommands : all).flatMap((line) => wrapUsageLine(line, shell)),
    '',
    ...wrapText(
      `"${shell.program} COMMAND --help" shows the options of a command, and "--version" the version.`,
      shell.columns,
    ),
  ];
  if (first === 'help' || (subcommands.length > 0 && wantsHelp)) {
    for (const line of list) shell.print(line);
    return 0;
  }
  const message = `there is no command "${words.slice(0, 2).join(' ')}"`;
  const json = JSON.stringify({ error: 'usage-wrong', message });
  for (const line of argv.includes('--json') ? [json] : [`usage-wrong: ${message}`, '', ...list])
    shell.log(line);
  return 2;
}

/** Returns the lines of `usage` for the commands that begin with these words. */
function findUsageLines(words: string): readonly string[] {
  const [list = ''] = usage.split('Examples:');
  return list.split('\n').filter((line) => line.startsWith(`  ${words} `));
}

/** Wraps the summary in a line of `usage`, which follows the command's name after two or more spaces. */
function wrapUsageLine(line: string, { columns }: Host): readonly string[] {
  const [, name, summary] = /^( {2}\S.*? {2,})(.+)/.exec(line) ?? [];
  return summary === undefined ? [line] : wrapText(summary, columns, name);
}

function formatHelp({ program, columns }: Host, name: string, command: Command): readonly string[] {
  // In a line of `usage`, two or more spaces separate the command's name from its summary.
  const summary = findUsageLines(name)[0]?.split(/ {2,}/).at(-1) ?? '';
  const { arguments: args, options, notes, examples = [] } = command;
  const rows = Object.entries(options).map(([flag, option]) => formatOption(flag, option));
  if (args !== undefined) rows.unshift([`  ${args.usage}`, say`${args.help}`]);
  return joinParagraphs([
    wrapText(`lanekeeper ${name}${args ? ` ${args.usage}` : ''}: ${summary}`, columns),
    formatFields(rows, columns),
    ...(notes?.split('\n\n') ?? []).map((note) => formatNote(note, program, columns)),
    examples.length > 0
      ? ['Examples:', ...examples.map((end) => `  ${program} ${name} ${end}`)]
      : [],
  ]);
}

/**
 * Returns the lines of one paragraph of a command's notes. Where the paragraph quotes a command, we make that command
 * begin the way the user runs lanekeeper, for example with `npx`. The longer lines then have to be wrapped again.
 */
function formatNote(note: string, program: string, columns: number | undefined): readonly string[] {
  const completed = completeCommands({ program }, note);
  if (completed === note || columns === undefined) return completed.split('\n');
  return wrapText(completed.replaceAll('\n', ' '), Math.min(columns, 80));
}

function formatOption(flag: string, option: Option): readonly [usage: string, help: Text] {
  if (option.type === 'boolean')
    return [option.default ? `  --no-${flag}` : `  --${flag}`, say`${option.help}`];
  const suffix = option.default === undefined ? '' : ` (default: ${option.default})`;
  return [`  --${flag} ${option.value}`, say`${option.help}${suffix}`];
}

function parseOptions({ options }: Command, args: string[]) {
  try {
    return parseArgs({ args, options, allowPositionals: true, allowNegative: true, tokens: true });
  } catch (error) {
    // Keep only the first sentence of Node's message, because the rest is long. We give shorter advice below.
    const [firstSentence = ''] = (error as Error).message.split('. ');
    // An unknown option with a single dash, such as `-100123`, was probably meant as a positional argument.
    const isArgument = /^Unknown option '-[^-]/.test(firstSentence);
    const advice = '. Put arguments that begin with a dash last, after --';
    throw usageError(isArgument ? firstSentence + advice : firstSentence, error);
  }
}

/**
 * Refuses the options with which a command would act on something other than what the user has named. `parseArgs` keeps
 * only the last value of an option, so `--id a --id b` would leave out `a`. An exact repetition is harmless, and happens
 * when a user pastes a suggested command after an npm script that already passes `--stack`.
 */
function checkOptionValues(tokens: ReturnType<typeof parseOptions>['tokens']): void {
  const seen = new Map<string, string>();
  for (const { name, rawName, value } of tokens.filter((token) => token.kind === 'option')) {
    // Only a reason is free text. Elsewhere an empty value could be taken for a missing option, and select everything.
    if (value === '' && name !== 'reason')
      throw usageError(`${rawName} needs a value, got "". Check whether a shell variable is unset`);
    const typed = value === undefined ? rawName : `${rawName} ${JSON.stringify(value)}`;
    const earlier = seen.get(name) ?? typed;
    if (earlier !== typed)
      throw usageError(`--${name} can have only one value, got ${earlier} and ${typed}`);
    seen.set(name, typed);
  }
}

function checkArgumentCount(command: Command, args: readonly string[]): void {
  const { usage: expected = 'no arguments', min = 0, max = 0 } = command.arguments ?? {};
  if (args.length >= min && args.length <= max) return;
  const actual = args.length === 0 ? 'no arguments' : JSON.stringify(args.join(' '));
  throw usageError(`expected ${expected}, got ${actual}`);
}
