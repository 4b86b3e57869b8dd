// The types of our ids, and the functions that validate and hash the keys and names that users choose.

import { hash } from 'node:crypto';
import { fatal } from './failures/failure.ts';
import { countBytes } from './values/json.ts';

/** The key of a field that exists only for the compiler. */
export declare const brand: unique symbol;

/**
 * A `Base` type, such as `string`, with a mark that exists only for the compiler. The mark keeps you from passing a
 * plain string where a job's id is expected, for example. At run time, the value is an ordinary `Base`.
 */
export type Branded<Base, Name extends string> = Base & { readonly [brand]: Name };

/** The id of a job. lanekeeper computes it from the job's name and key, so it is known before the job exists. */
export type JobId = Branded<string, 'job'>;

/**
 * The id of a group, whose messages or jobs run one at a time and in order. For a message from a FIFO queue, this is
 * its `MessageGroupId`. For a job, it is the job's group key, or the job's id if it has no group.
 */
export type GroupId = Branded<string, 'group'>;

/** 1 to 128 letters, digits or ASCII punctuation marks (SQS API reference, SendMessage). */
const groupIdPattern = /^[A-Za-z0-9!"#$%&'()*+,\-./:;<=>?@[\\\]^_`{|}~]{1,128}$/;

/** @throws Failure `group-id-invalid` if SQS would not accept the value */
export function parseGroupId(value: unknown): GroupId {
  if (typeof value === 'string' && groupIdPattern.test(value)) return value as GroupId;
  const got =
    typeof value === 'string'
      ? `${JSON.stringify(value.slice(0, 140))} (${value.length} characters)`
      : `a ${typeof value}`;
  throw fatal(
    'group-id-invalid',
    `a group id must have 1 to 128 ASCII letters, digits or punctuation marks, got ${got}`,
  );
}

const maxKeyBytes = 1_024;

/**
 * Validates a key or a name that the user has chosen for a job, group, step, wait, notification or file.
 *
 * These texts come from the user's data, so we allow every character. But we refuse a lone surrogate, which is what
 * remains when `slice` cuts an emoji in half. UTF-8 turns every lone surrogate into the same replacement character, so
 * two different keys could become equal when they are stored.
 *
 * @param code - the code of the error that is thrown for an invalid text
 * @param subject - what the error message calls the text, such as `a job key`
 */
export function checkKeyText(text: unknown, code: string, subject: string): string {
  const invalid = (got: string) =>
    fatal(code, `${subject} must be a string of 1 to ${maxKeyBytes} bytes, got ${got}`);
  if (typeof text !== 'string') throw invalid(text === null ? 'null' : typeof text);
  if (text === '') throw invalid('an empty one');
  if (countBytes(text) > maxKeyBytes) throw invalid(`${countBytes(text)} bytes. Use its hash`);
  if (!text.isWellFormed())
    throw invalid(
      'a string with half of a Unicode character, such as an emoji that was cut in two. Call toWellFormed() on the string',
    );
  return text;
}

/** Hashes bytes, or a text as UTF-8, and returns lower-case hex digits. The formulas in core/stored depend on this. */
export const sha256 = (data: string | Uint8Array): string => hash('sha256', data);

/** Returns the MD5 checksum of a text or of bytes, in lower-case hex digits. */
export const md5 = (data: string | Uint8Array): string => hash('md5', data);

/** Whether a value is a valid name for a job, a queue or a similar definition: 1 to 64 letters, digits and dashes. */
export const isName = (value: unknown): boolean =>
  typeof value === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(value);
