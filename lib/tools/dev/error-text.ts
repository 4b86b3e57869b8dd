/*
 * Formats errors for the terminal of `lanekeeper dev`. A deployment's logs redact the input that some errors quote in
 * their messages. We show the original messages, because they only appear on the developer's own machine.
 *
 * A `Failure` is lanekeeper's own class of error, which has a code such as `iban-closed`.
 */

import { dirname, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { listErrors } from '../../core/failures/error-chain.ts';
import { type Failure, isFailure } from '../../core/failures/failure.ts';
import { createFailureText, truncate } from '../../core/failures/failure-text.ts';
import { identifyError } from '../../core/stored/error-ids.ts';
import { nameError } from '../../core/stored/error-names.ts';
import { getOwnFile } from '../../plan/own-files.ts';
import type { ErrorReport } from './events.ts';

const maxCauses = 3;
/** Longer messages are cut off, because an error that quotes a whole document would flood the terminal. */
const maxMessageBytes = 4_096;

/** Returns a failure's name, its text, and an id that is the same whenever this error repeats. */
export function reportFailure(failure: Failure): ErrorReport {
  const stored = createFailureText(failure);
  const name = nameError(stored);
  // lanekeeper wraps an ordinary error, such as a TypeError, in a Failure with a generic code. `nameError` then returns
  // the wrapped error's name instead of that code. We show the wrapped error, because it says more.
  const isWrapper = name !== failure.code;
  const thrown = isWrapper ? (failure.cause ?? failure) : failure;
  return { id: identifyError(stored), name, text: formatThrown(thrown) };
}

/** Formats any value that the project's code has thrown, followed by its causes. */
export function formatThrown(thrown: unknown): string {
  if (!(thrown instanceof Error)) return typeof thrown === 'string' ? thrown : inspect(thrown);
  // Skip each error in the chain of causes whose message is already part of the thrown error's message.
  const causes = listErrors(thrown)
    .filter((error) => error instanceof Error)
    .filter(({ message }) => !thrown.message.includes(message));
  const text = [thrown, ...causes.slice(0, maxCauses)].map(formatWithFrames).join('\nCaused by: ');
  // Shorten the paths and file URLs in the stack traces by making them relative to the working directory.
  const cwd = `${process.cwd()}${sep}`;
  return text.replaceAll(pathToFileURL(cwd).href, '').replaceAll(cwd, '');
}

/** Formats an error with the stack frames of the user's code. A Failure needs no frames, as it explains itself. */
function formatWithFrames(error: Error): string {
  const message = truncate(String(error.message), maxMessageBytes);
  if (isFailure(error)) return `${error.code}: ${message}`;
  return (
    String(error.stack ?? error)
      // Insert the shortened message with a function, so that `replace` doesn't interpret a `$` in it.
      .replace(error.message, () => message)
      .split('\n')
      .filter((line) => !isForeignFrame(line))
      .map((line) => line.replace(/^ +at /, '  at '))
      .join('\n')
  );
}

/** Returns whether a line of a stack trace is a frame that doesn't point to the user's own code. */
function isForeignFrame(line: string): boolean {
  if (!/^ +at /.test(line)) return false;
  // We recognize lanekeeper's frames by its folder, which is outside node_modules if the package is linked.
  const library = `${dirname(getOwnFile('index'))}${sep}`;
  const isInLibrary = line.includes(library) || line.includes(pathToFileURL(library).href);
  const hasLineAndColumn = /:\d+:\d+/.test(line);
  return isInLibrary || /node:|node_modules/.test(line) || !hasLineAndColumn;
}
