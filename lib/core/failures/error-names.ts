// What operators call a failure. A thrown `TypeError` has the code `handler-threw`, which tells them nothing.

import type { FailureText } from './failure-text.ts';

export type Described = Pick<FailureText, 'code' | 'message'> & Partial<FailureText>;

/** The codes that we give to errors without one. The message then begins with the error's name. */
const standInCodes: readonly string[] = [
  'handler-threw',
  'outage',
  'not-found',
  'unexpected-error',
];

/**
 * Returns the failure's code, such as `iban-closed`, or else the name of its error, such as `TypeError` or `ENOTFOUND`.
 */
export function nameError({ code, message, facts }: Described): string {
  if (!standInCodes.includes(code)) return code;
  const connectionCode = facts?.['code'];
  if (typeof connectionCode === 'string') return connectionCode;
  return /^([\w.]{1,64}): /.exec(message)?.[1] ?? code;
}

/** Returns the name and the message, as in `iban-closed: the account is closed` or `RangeError: too long`. */
export function formatFailure(failure: Described): string {
  const prefix = `${nameError(failure)}: `;
  return failure.message.startsWith(prefix) ? failure.message : prefix + failure.message;
}
