/*
 * The ids of errors. A failed job's row stores one, so they must never change (see names.ts). Otherwise one error would
 * be counted as two, and a retry by its id would miss some of its jobs.
 */

import { sha256 } from '../ids.ts';
import { type ErrorTraits, nameError } from './error-names.ts';

/**
 * Returns the id by which failures are counted, retried and cancelled together: a name and a hash, as in
 * `TypeError.56f223`.
 *
 * The hash keeps apart the outages of two hosts, and expected failures from unexpected ones. For an error without a
 * code, it also covers the message.
 */
export function identifyError(failure: ErrorTraits): string {
  const name = nameError(failure);
  const words = name === failure.code ? [] : listFixedWords(failure.message);
  const traits = [...words, findHost(failure), failure.expected && '(expected)'].filter(Boolean);
  return `${name}.${sha256(traits.join(' ')).slice(0, 6)}`;
}

/**
 * Leaves out the words that have a digit or an `@`. So 300 messages like "order ord_17x has no total" are one error.
 */
function listFixedWords(message: string): readonly string[] {
  const [firstLine = ''] = message.split('\n');
  return firstLine.split(/\s+/).filter((word) => !/[\d@]/.test(word));
}

/** An error of the network has the host as a fact, and the message of `httpFailure` begins with it. */
export function findHost({ facts, message }: ErrorTraits): string | undefined {
  const host = facts?.['host'];
  return typeof host === 'string' ? host : /^https?:\/\/(\S+) answered/.exec(message)?.[1];
}

/** Returns the id of an error without its hash. */
export const parseErrorName = (errorId: string): string => errorId.replace(/\.[0-9a-f]{6}$/, '');
