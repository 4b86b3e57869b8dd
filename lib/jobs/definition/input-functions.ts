// Helpers for the settings `group`, `limit` and `debounce`, whose functions compute something from a job's input.

import { type Failure, fatal } from '../../core/failures/failure.ts';
import { checkKeyText } from '../../core/ids.ts';

/** Calls the user's `key` function, and validates the key. */
export function findKey(
  getKey: (input: unknown) => string,
  input: unknown,
  code: string,
  subject: string,
): string {
  return checkKeyText(
    callForValue(() => getKey(input), code, subject, 'a string'),
    code,
    subject,
  );
}

/** Calls a function of the user's. If it throws, we don't retry, because the same input would make it throw again. */
export function callForValue(
  compute: () => unknown,
  code: string,
  subject: string,
  expected: string,
): unknown {
  try {
    return compute();
  } catch (cause) {
    const message = `your function that computes ${subject} threw ${String(cause)}. That function must return ${expected} for every input that the schema accepts`;
    throw fatal(code, message, { cause });
  }
}

export function invalidSetting(
  jobName: string,
  setting: string,
  rule: string,
  value: unknown,
): Failure {
  const got = typeof value === 'number' ? value : (JSON.stringify(value) ?? typeof value);
  return fatal(
    'setting-invalid',
    `the setting "${setting}" of job "${jobName}" must be ${rule}, got ${got}`,
  );
}
