import { nameError } from '../stored/error-names.ts';
import type { FailureText } from './failure-text.ts';

export type Described = Pick<FailureText, 'code' | 'message'> & Partial<FailureText>;

/** Returns the name and the message, as in `iban-closed: the account is closed` or `RangeError: too long`. */
export function formatFailure(failure: Described): string {
  const prefix = `${nameError(failure)}: `;
  return failure.message.startsWith(prefix) ? failure.message : prefix + failure.message;
}
