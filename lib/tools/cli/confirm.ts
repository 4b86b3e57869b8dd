/*
 * A command that can destroy or reorder work first shows what it will do, and then asks the operator. In a script,
 * where nobody can answer, it needs `--yes`.
 *
 * The preview and the question go to standard error, so that standard output has only the command's result.
 */

import type { Text } from '../operations/text.ts';
import type { OptionValues, Shell } from './command.ts';
import { actionOptions } from './deployment.ts';
import { formatFacts } from './format.ts';

/** The options of every command that asks before it acts. */
export const riskyActionOptions = {
  yes: {
    type: 'boolean',
    default: false,
    help: 'act without asking first, as a script must',
  },
  ...actionOptions,
} as const;

export type RiskyActionOptions = Pick<OptionValues<typeof riskyActionOptions>, 'yes' | 'dry-run'>;

interface Confirmation {
  /** The line above the facts, such as `payout po-1:`. */
  readonly heading: string;
  /** What the command will do, with the most harmful fact first. */
  readonly effects: readonly Text[];
  /** Such as `Cancel payout po-1?`. */
  readonly question: string;
}

/** Prints a preview, and returns whether the command may act. With `--yes`, it prints the preview and doesn't ask. */
export async function confirm(
  { ask, log, columns }: Shell,
  { heading, effects, question }: Confirmation,
  { yes }: Pick<RiskyActionOptions, 'yes'>,
): Promise<boolean> {
  for (const line of [heading, ...formatFacts(effects, columns)]) log(line);
  if (yes) return true;
  if (ask === undefined) {
    log('Nothing has changed yet. To confirm, add --yes');
    return false;
  }
  const isConfirmed = /^y(es)?$/i.test((await ask(`${question} [y/N] `)).trim());
  if (!isConfirmed) log('Nothing has changed.');
  return isConfirmed;
}
