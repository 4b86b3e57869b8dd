/*
 * The ids of errors. A failed job's row stores one, and users' scripts select jobs by them. If an error's id changes,
 * its old and new failures are counted as two errors, and a retry by one id misses the jobs with the other. So a change
 * needs an upgrade step, and no code may compare a stored id with one that it has computed again.
 */

import { sha256 } from '../ids.ts';
import { type ErrorTraits, nameError } from './error-names.ts';

/**
 * Returns the id by which failures are counted, retried and cancelled together: a name and a hash, as in
 * `TypeError.56f223`.
 *
 * The hash keeps apart the outages of two hosts, two statuses in the message, and expected failures from unexpected
 * ones. For an error without a code, it also covers the words of the message.
 */
export function identifyError(failure: ErrorTraits): string {
  const name = nameError(failure);
  const line = findMainLine(failure.message);
  const words = name === failure.code ? [] : listFixedWords(line);
  // The name of an `httpFailure`, such as `http-503`, already has its status.
  const statuses = listStatuses(line).filter((status) => name !== `http-${status}`);
  const traits = [...words, ...statuses, findHost(failure), failure.expected && '(expected)'];
  return `${name}.${sha256(traits.filter(Boolean).join(' ')).slice(0, 6)}`;
}

/** Returns the first line, unless it has only the error's name. Prisma, for example, gives its reason in the last line. */
function findMainLine(message: string): string {
  const lines = message.trimEnd().split('\n');
  return lines.at(/^\w+: \n/.test(message) ? -1 : 0) ?? '';
}

/**
 * Leaves out the words that have a digit or an `@`. So 300 messages like "order ord_17x has no total" are one error.
 */
function listFixedWords(line: string): readonly string[] {
  return line.split(/\s+/).filter((word) => !/[\d@]/.test(word));
}

/**
 * Finds the numbers that say what has gone wrong, rather than with which order. The digits alone can't tell "status 404"
 * from "order 404", so a number counts only if the text before it marks it as a status or a code.
 */
function listStatuses(line: string): readonly string[] {
  const patterns = [
    // A short code after a label, as in "exit code 137" or "httpStatus=400".
    /(?:status(?: of| was)?|\b(?:errno|exit(?:ed with)?|sqlstate|smtp|http(?:\/[\d.]+)?)|(?:status|error|exit|response|ed with)[ _]?code(?: was)?)[ :="'[(]+(-?[a-z]{0,2}\d\w{0,4})(?![\w-]|[.:]\d)/gi,
    // These labels are also used for products and orders, so only plain digits count, as in "MySQL error 1062".
    /(?:\berror |"code": ?)(\d{1,5})(?![\w-]|[.:]\d)/gi,
    // A common HTTP status where messages put one, as in "Error: 401 from the carrier" or "the request failed: 503".
    /(?:^\w+: |\B[([]|\b(?:answered|returned|response|failed|(?:responded|failed) with(?: a)?) |(?<=(?:fail|request|respon|http).{0,80}): )(4[0-2]\d|5[02]\d)(?![\w-]|[.,:]\d| ms)/gi,
    // These names have the shape of an order's id, such as A1 or INV-00017, so we have to list them.
    /\b(S3|EC2|ORA-\d{5})(?![\w-])/g,
  ];
  return patterns.flatMap((pattern) =>
    [...line.matchAll(pattern)].map(([, status = '']) => status),
  );
}

/** An error of the network has the host as a fact, and the message of `httpFailure` begins with it. */
export function findHost({ facts, message }: ErrorTraits): string | undefined {
  const host = facts?.['host'];
  return typeof host === 'string' ? host : /^https?:\/\/(\S+) answered/.exec(message)?.[1];
}

/** Returns the id of an error without its hash. */
export const parseErrorName = (errorId: string): string => errorId.replace(/\.[0-9a-f]{6}$/, '');
