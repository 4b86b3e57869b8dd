import { sha256 } from '../ids.ts';
import { type Described, nameError } from './error-names.ts';

/**
 * Returns the id by which failures are counted together: their code, or a name and a hash, as in `TypeError.56f223`.
 *
 * The hash leaves out the words that have a digit or an `@`. So 300 messages like "order ord_17x has no total" are one error.
 */
export function identifyError(failure: Described): string {
  const name = nameError(failure);
  if (name === failure.code) return name;
  const [firstLine = ''] = failure.message.split('\n');
  const words = firstLine.split(/\s+/).filter((word) => !/[\d@]/.test(word));
  return `${name}.${sha256(words.join(' ')).slice(0, 6)}`;
}

/** Returns the id of an error without its hash. */
export const parseErrorName = (errorId: string): string => errorId.replace(/\.[0-9a-f]{6}$/, '');
