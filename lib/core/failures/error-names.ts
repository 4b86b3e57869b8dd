// What operators call a failure. A thrown `TypeError` has the code `handler-threw`, which tells them nothing.

import { sha256 } from '../ids.ts';
import type { FailureText } from './failure-text.ts';

type Described = Pick<FailureText, 'code' | 'message'> & Partial<Pick<FailureText, 'facts'>>;

/** The codes that we give to errors without one. The message then begins with the error's name. */
const standInCodes: readonly string[] = [
  'handler-threw',
  'outage',
  'not-found',
  'unexpected-error',
];

/** Returns the failure's code, such as `iban-closed`, or else the name of its error, such as `TypeError` or `ENOTFOUND`. */
export function nameError({ code, message, facts }: Described): string {
  if (!standInCodes.includes(code)) return code;
  const connectionCode = facts?.['code'];
  if (typeof connectionCode === 'string') return connectionCode;
  return /^([\w.]{1,64}): /.exec(message)?.[1] ?? code;
}

/**
 * Returns the id by which failures are counted together: their code, or a name and a hash, as in `TypeError.56f223`.
 *
 * The hash leaves out the words that have a digit or an `@`. So 300 messages like "order ord_17x has no total" are one error.
 */
export function identifyError(failure: Described): string {
  if (!standInCodes.includes(failure.code)) return failure.code;
  const [firstLine = ''] = failure.message.split('\n');
  const words = firstLine.split(/\s+/).filter((word) => !/[\d@]/.test(word));
  return `${nameError(failure)}.${sha256(words.join(' ')).slice(0, 6)}`;
}

/** Returns the id of an error without its hash. */
export const parseErrorName = (errorId: string): string => errorId.replace(/\.[0-9a-f]{6}$/, '');
