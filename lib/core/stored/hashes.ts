// The hashes that one release stores and a later release computes again. They must never change (see names.ts).

import { sha256 } from '../ids.ts';

/**
 * Encodes a key that AWS would not accept, as at most 64 letters, digits, dots, dashes and underscores. The result
 * starts with a hash, so that different keys stay different. It ends with the key's last 31 characters, so that a
 * file's name keeps its extension.
 *
 * Message groups, notification ids, S3 keys and SQL keys contain the result, so all of those would change with it.
 */
export const encodeKey = (key: string): string =>
  `${sha256(key).slice(0, 32)}-${key.replace(/[^\w.-]/g, '_').slice(-31)}`;

/**
 * Returns the SHA-256 hash of a job's input. A large input is in S3, under a key that ends in the hash's 64 digits.
 * With another hash, submitting the same job again could fail with `job-key-conflict`.
 */
export function hashInput(job: {
  readonly input?: string | undefined;
  readonly inputKey?: string | undefined;
}): string {
  const { input, inputKey } = job;
  return inputKey === undefined ? sha256(String(input)) : inputKey.slice(-64);
}

/**
 * Returns the id by which a saved step remembers a row that it has read from one of the user's tables. With another
 * formula, a later attempt would not recognize the row, and could erase the attributes that the table's schema hides.
 *
 * We use a short hash because the key itself can take 3 KB. A collision does little harm, since it only makes us check
 * a write to a row that we haven't read.
 */
export const hashRowKey = (table: string, keyValues: readonly unknown[]): string =>
  sha256(JSON.stringify([table, keyValues])).slice(0, 12);
