import { type Failure, isFailure, permanent } from '../core/failure.ts';
import { formatError } from '../operations/format.ts';
import type { Shell } from './command.ts';
import { splitAndIndent } from './format.ts';

/** These codes mean that an argument or a setting is wrong. */
const usageErrorCodes: ReadonlySet<string> = new Set([
  'usage-wrong',
  'setting-malformed',
  'setting-missing',
  'region-missing',
  'config-missing',
  'resources-unnamed',
  'replay-invalid',
]);

export function usageError(message: string, cause?: unknown): Failure {
  return permanent('usage-wrong', message, { cause });
}

/** Prints each error. Returns the exit code: 2 for wrong usage, otherwise 1. */
export function reportError(
  shell: Pick<Shell, 'log'>,
  commandName: string,
  thrown: unknown,
): number {
  const errors: readonly unknown[] = thrown instanceof AggregateError ? thrown.errors : [thrown];
  for (const error of errors) {
    const needsHelp = isFailure(error) && error.code === 'usage-wrong';
    const hint = needsHelp ? ` (see "lanekeeper ${commandName} --help")` : '';
    for (const line of splitAndIndent(formatError(error) + hint)) shell.log(line);
  }
  return errors.some((error) => isFailure(error) && usageErrorCodes.has(error.code)) ? 2 : 1;
}
