// To add a command, define it with `defineCommand` and list it in commands.ts.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { parseArgs } from 'node:util';
import { type Duration, days, hours, minutes, seconds } from '../core/time.ts';
import { usageError } from './errors.ts';
import type { Progress } from './progress.ts';

/** A command declares its arguments and options once. Both the parser and `--help` read them from here. */
export interface Command<Options extends OptionTable = OptionTable> {
  readonly arguments?: Arguments;
  readonly options: Options;
  /** `--help` prints this text after the options. */
  readonly notes?: string;
  run(
    shell: Shell,
    options: OptionValues<Options>,
    args: readonly string[],
  ): Promise<CommandResult>;
}

/** A command that returns `failed` has already printed the reason. */
export type CommandResult = 'succeeded' | 'failed';

/** The positional arguments of a command. */
export interface Arguments {
  /** For example `QUEUE GROUP`. */
  readonly usage: string;
  readonly help: string;
  readonly min: number;
  readonly max: number;
}

/** An option of Node's `parseArgs`, with its help. `value` is the placeholder, such as `N` in `--limit N`. */
export type Option = { readonly help: string } & (
  | { readonly type: 'string'; readonly value: string; readonly default?: string }
  | { readonly type: 'boolean'; readonly default: boolean }
);

type OptionTable = Readonly<Record<string, Option>>;

export type OptionValues<Options extends OptionTable> = ReturnType<
  typeof parseArgs<{ options: Options }>
>['values'];

/** The process that a command runs in. */
export interface Shell {
  /** This is `process.env` itself, so the AWS SDK sees the variables that a command sets. */
  readonly env: Record<string, string | undefined>;
  readonly cwd: string;
  /** The path of the running Node, followed by its flags. */
  readonly nodeCommand: readonly string[];
  /** Writes one line of the result to standard output. Control characters are escaped, including line breaks. */
  print(line: string): void;
  /** Writes an error, a cost or a status to standard error, in the same way. */
  log(line: string): void;
  readonly progress: Pick<Progress, 'setDetail' | 'end'>;
  /** Resolves at Ctrl-C. After this call, Ctrl-C no longer ends the process, so the command must return. */
  waitForInterrupt(): Promise<void>;
}

/** Infers the types of the values that `run` receives from `options`. */
export function defineCommand<const Options extends OptionTable>(
  command: Command<Options>,
): Command {
  return command as Command;
}

export const queueArgument: Arguments = {
  usage: 'QUEUE',
  help: 'the name of a job, a queue or a consumer, or the name, URL or ARN of its queue in SQS',
  min: 1,
  max: 1,
};

/** Every command that changes a deployment has this option. */
export const dryRunOption = {
  type: 'boolean',
  default: false,
  help: 'show what would happen, and change nothing',
} as const;

export const jsonOption = {
  type: 'boolean',
  default: false,
  help: 'print one JSON object per line',
} as const;

export function parseInteger(
  flag: string,
  text: string,
  range: { readonly min?: number; readonly max?: number } = {},
): number {
  const { min = 1, max = Infinity } = range;
  const value = Number(text);
  if (text !== '' && Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const bounds = range.max === undefined ? `of at least ${min}` : `from ${min} to ${max}`;
  throw usageError(`${flag} must be an integer ${bounds}, got "${text}"`);
}

/** Returns the argument itself, or the text of a file for `@FILE`. */
export function readTextOrFile({ cwd }: Shell, argument: string): string {
  if (!argument.startsWith('@')) return argument;
  try {
    // The decoder drops a byte order mark, and refuses other encodings instead of replacing their characters.
    const decoder = new TextDecoder('utf-8', { fatal: true });
    return decoder.decode(readFileSync(resolve(cwd, argument.slice(1))));
  } catch (error) {
    throw usageError(`could not read ${argument}: ${(error as Error).message}`, error);
  }
}

export function requireReason(reason: string | undefined): string {
  if (reason !== undefined && reason !== '') return reason;
  throw usageError("--reason TEXT is required, because this change can't be undone");
}

/** `event` is the moment from which the age counts, such as `failed`. */
export function defineAgeOptions(event: string) {
  const help = `${event} at least this long ago, such as 90s, 15m, 2h or 3d`;
  return {
    'older-than': { type: 'string', value: 'AGE', help },
    'newer-than': { type: 'string', value: 'AGE', help: `${event} at most this long ago` },
  } as const;
}

type AgeOptions = OptionValues<ReturnType<typeof defineAgeOptions>>;

/** Returns a function that tests an age against `--older-than` and `--newer-than`. Both bounds are inclusive. */
export function parseAgeFilter(options: AgeOptions): (age: Duration) => boolean {
  const { 'older-than': olderThan, 'newer-than': newerThan } = options;
  const min = olderThan === undefined ? 0 : parseAge('--older-than', olderThan);
  const max = newerThan === undefined ? Infinity : parseAge('--newer-than', newerThan);
  return (age) => age >= min && age <= max;
}

export function parseAge(flag: string, text: string): Duration {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)([smhd])$/.exec(text) ?? [];
  const toDuration = { s: seconds, m: minutes, h: hours, d: days }[unit];
  if (toDuration !== undefined) return toDuration(Number(count));
  throw usageError(`${flag} must be an age such as 90s, 15m, 2h or 3d, got "${text}"`);
}
