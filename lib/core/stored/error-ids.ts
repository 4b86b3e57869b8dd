/*
 * The names and ids of errors. A failed job's row and a dead letter store them, so they must never change (see
 * names.ts). Otherwise one error would be counted as two, and a retry by its id would miss some of its jobs.
 */

import { sha256 } from '../ids.ts';

/** The parts of a failure from which we derive its name and its id. */
interface ErrorTraits {
  readonly code: string;
  readonly message: string;
  readonly facts?: Readonly<Record<string, unknown>> | undefined;
  readonly expected?: boolean | undefined;
}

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

/** The codes that we give to errors without one. The message then begins with the error's name. */
const standInCodes: readonly string[] = [
  'handler-threw',
  'outage',
  'not-found',
  'unexpected-error',
];

/**
 * Returns the failure's code, such as `iban-closed`, or else the name of its error, such as `TypeError` or `ENOTFOUND`.
 * A thrown `TypeError` has the code `handler-threw`, which would tell operators nothing.
 */
export function nameError({ code, message, facts }: ErrorTraits): string {
  if (!standInCodes.includes(code)) return code;
  const connectionCode = facts?.['code'];
  if (typeof connectionCode === 'string') return connectionCode;
  return /^([\w.]{1,64}): /.exec(message)?.[1] ?? code;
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
