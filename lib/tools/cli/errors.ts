// Creates the errors for a wrong use of the command line, and prints any error that a command throws.

import { type Failure, fatal, isFailure } from '../../core/failures/failure.ts';
import { toFields } from '../../core/values/fields.ts';
import { type CommandStyle, completeCommands } from '../operations/action.ts';
import { formatError } from '../operations/format.ts';
import type { Shell } from './command.ts';
import { splitAndIndent } from './format.ts';

/** These codes mean that an argument or a setting is wrong. */
const usageErrorCodes: ReadonlySet<string> = new Set([
  'usage-wrong',
  'name-unknown',
  'job-unknown',
  'queue-unknown',
  'setting-malformed',
  'setting-missing',
  'region-missing',
  'config-missing',
  'resources-unnamed',
  'replay-invalid',
]);

/** The codes of the errors that refuse to retry a job, and advise the user on which options to pass. */
const retryErrorCodes: readonly string[] = [
  'retry-needs-step',
  'step-missing',
  'step-started-jobs',
  'job-notified',
];

export function usageError(message: string, cause?: unknown): Failure {
  return fatal('usage-wrong', message, { cause });
}

/** Prints each error. Returns the exit code: 2 for wrong usage, otherwise 1. */
export function reportError(
  shell: Pick<Shell, 'log'> & CommandStyle,
  commandName: string,
  thrown: unknown,
  asJson = false,
): number {
  const errors: readonly unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown];
  for (const error of errors) {
    const { code, text: plain } = describeCommandError(commandName, error);
    // If the text suggests a command, add the user's own options to it, such as `--stack`, so that it can be pasted.
    const text = completeCommands(shell, plain);
    // The JSON has a separate field for the code, so we remove the code from the message.
    const json = JSON.stringify({ error: code, message: text.replace(`${code}: `, '') });
    for (const line of asJson ? [json] : splitAndIndent(text)) shell.log(line);
  }
  return errors.some((error) => isFailure(error) && usageErrorCodes.has(error.code)) ? 2 : 1;
}

function describeCommandError(commandName: string, error: unknown) {
  const code = isFailure(error) ? error.code : String(toFields(error)['name'] ?? 'Error');
  const text = formatError(error);
  if (code === 'usage-wrong')
    return { code, text: `${text} (see "lanekeeper ${commandName} --help")` };
  if (!retryErrorCodes.includes(code)) return { code, text };
  // The advice in these errors is written for callers of `jobs.retry`, so we turn its options into our flags. For
  // example, `Retry it with "from"` becomes `Retry it with --from`.
  const optionInAdvice = /(?<=with |use |leave )"(from|force)"/g;
  const withFlags = text
    .replace(optionInAdvice, '--$1')
    .replace('with "reuseNotifications"', 'with --reuse-notifications');
  return { code, text: withFlags };
}
