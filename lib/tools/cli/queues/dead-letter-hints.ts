// Suggests the commands that follow `lanekeeper dead-letters list`.

import { formatCommand } from '../../operations/action.ts';
import { pinPeriod } from '../../operations/fields.ts';
import type { DeadLetterFilters } from '../../operations/queues/dead-letters.ts';
import type { Source } from '../../operations/source.ts';
import type { Hint } from '../hints.ts';

type Filters = {
  readonly [Flag in 'id' | 'group' | 'error' | 'since' | 'until']?: string | undefined;
};

interface ListedDeadLetter {
  readonly id: string;
  readonly error: string;
  readonly message: string;
}

/**
 * The redrive gets the list's filters, so that it sends back what the operator has looked at. An age such as `1h`
 * becomes a fixed time, because the operator may paste the command much later. The redrive doesn't get `--limit`,
 * because redriving only a part of a group can break the group's order.
 */
export function suggestRepair(
  source: Source,
  { queue, id, group, error, since, until }: DeadLetterFilters,
  letters: readonly ListedDeadLetter[],
): readonly Hint[] {
  const [first] = letters;
  if (first === undefined) return [];
  const format = (verb: string, filters: Filters) =>
    formatCommand(source, `dead-letters ${verb}`, [queue], filters);
  const now = source.backend.clock.now();
  const subject = id === undefined ? 'all matching dead letters' : 'the dead letter';
  const redrive = {
    text: `${warnOfInvalidBodies(letters)}To send ${subject} back after you have fixed the cause:`,
    command: format('redrive', {
      id,
      group,
      error,
      ...pinPeriod({ since, until }, now),
    }),
  };
  if (id !== undefined)
    return [redrive, { text: 'To delete the dead letter:', command: format('purge', { id }) }];
  const show = format('list', { id: first.id });
  return [{ text: 'To see a dead letter with its body:', command: show }, redrive];
}

/** Returns a sentence that ends with a space, or an empty string. */
function warnOfInvalidBodies(letters: readonly ListedDeadLetter[]): string {
  // If an operator has skipped a message, its error is `skipped`, and the message's own error is part of the text.
  const errors = letters.map(({ error, message }) =>
    error === 'skipped' ? /Its error: ([\w-]+)/.exec(message)?.[1] : error,
  );
  if (errors.includes('body-invalid'))
    return `If a body didn't match the schema, a redrive helps only after you have deployed code that accepts it, for example with "unwrap" or another schema. `;
  const parseErrors = ['body-not-json', 'body-not-wrapped', 'body-unreadable'];
  if (parseErrors.some((code) => errors.includes(code)))
    return "If a body couldn't be parsed, a redrive helps only after you have deployed code that accepts it. ";
  return '';
}
