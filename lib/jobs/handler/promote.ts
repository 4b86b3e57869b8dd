/*
 * Checks the files that a job's code has chosen as the job's result.
 *
 * A file that the code uploads with `job.writeFile` is only a *candidate*. It is *promoted*, which means that it
 * becomes part of the result, when the write that ends the job lists its S3 key in the job's row. This file only
 * prepares that list, and writes nothing.
 *
 * The code chooses either one `file` or several named `files`. It passes them to `job.complete`, or to `job.promote` if
 * its output has to contain their S3 keys:
 *
 *   return job.promote({ page, thumbnail }, (keys) => job.complete({ output: keys }));
 */

import {
  type CompleteAnswer,
  createCompletion,
  describeType,
  isAnswer,
} from '../../batch/answers.ts';
import { type PromotedFile, splitResult } from '../../core/cloud-event.ts';
import { fatal, settingFailure } from '../../core/failures/failure.ts';
import { isCandidate, isPlainData } from '../../core/values/values.ts';
import type { AttemptState } from '../attempt/attempt.ts';

/** The job's DynamoDB row lists the files of its result, and twenty files take up to 12 KB there. */
const maxFiles = 20;

/**
 * Implements `job.promote`. It passes the S3 keys of the chosen files to the user's callback, and returns the
 * callback's `job.complete(…)` with those files added.
 *
 * @param chosen - one candidate file, or an object with several candidate files by name
 * @param complete - the user's callback. It gets one key or an object of keys, in the same shape as `chosen`. The
 * public type of `job.promote` checks that shape, so `never` is used here to accept either kind of callback
 * @throws Failure `files-invalid`, `file-of-another-attempt` or `setting-invalid`
 */
export function promote<Output>(
  attempt: AttemptState,
  chosen: unknown,
  complete: (keys: never) => CompleteAnswer<Output>,
): CompleteAnswer<Output> {
  const call = 'job.promote';
  // A promise is most likely a `job.writeFile` whose `await` is missing. We treat it as a single file, so that the user
  // gets the error that explains this mistake.
  const isSingle = isCandidate(chosen) || chosen instanceof Promise;
  const choice = isSingle ? { file: chosen } : { files: copyFiles(call, chosen) };
  const keys = splitResult(findResult(attempt, call, choice), ({ key }) => key);
  const answer = typeof complete === 'function' && complete((keys.file ?? keys.files) as never);
  if (!isAnswer<CompleteAnswer<Output>>(answer, ['complete']))
    throw settingFailure(
      "the callback of job.promote must return job.complete(…), and can't be async. For example, write job.promote(file, (key) => job.complete({ output: key }))",
    );
  if (hasOtherFiles(answer, chosen))
    throw settingFailure(
      'the callback of job.promote passed "file" or "files" to job.complete. Pass all files only to job.promote, as in job.promote({ page, thumbnail }, (keys) => job.complete({ output: keys }))',
    );
  const promotion = createCompletion({ ...choice, output: answer.output, writes: answer.writes });
  // `answers` remembers what `job.complete` has returned, so that we can throw if the job's code forgets to return that
  // value. The code will return `promotion` instead of `answer`, so `track` swaps the two, and returns `promotion`.
  return attempt.answers.track('job.promote(…)', promotion, answer);
}

/** Whether the callback has passed different files to `job.complete`. Repeating the chosen value is harmless. */
function hasOtherFiles({ file, files }: CompleteAnswer<unknown>, chosen: unknown): boolean {
  return [file, files].some(
    (passed) => passed !== undefined && passed !== null && passed !== chosen,
  );
}

/**
 * Checks that the chosen files come from this attempt or a saved step, and returns them as the list that the job's row
 * stores in `result`. A single `file` becomes a list of one file without a name.
 *
 * @param call - the method that the user has called, for error messages
 * @throws Failure `files-invalid` or `file-of-another-attempt`
 */
export function findResult(
  attempt: AttemptState,
  call: string,
  { file, files }: { readonly file?: unknown; readonly files?: unknown },
): readonly PromotedFile[] | undefined {
  if (files === undefined) return file === undefined ? undefined : [attempt.getObject(call, file)];
  if (file !== undefined)
    throw fatal(
      'files-invalid',
      `${call} got both "file" and "files". Put all the files into "files"`,
    );
  return Object.entries(copyFiles(call, files)).map(([name, candidate]) => ({
    name,
    ...attempt.getObject(`"${name}" in ${call}`, candidate),
  }));
}

/** Checks the number and the names of files, and returns a copy that the job's code can no longer change. */
function copyFiles(call: string, files: unknown): object {
  const refuse = (rule: string) => fatal('files-invalid', `${call} takes ${rule}`);
  if (!isObjectOfFiles(files))
    throw refuse(
      `files as a plain object, such as { page, thumbnail }, got ${isCandidate(files) ? 'a single file' : describeType(files)}`,
    );
  const names = Object.keys(files);
  if (names.length > maxFiles)
    throw refuse(`at most ${maxFiles} files, got ${names.length}. Divide the work with job.all`);
  const invalidName = names.find((name) => !/^[A-Za-z0-9][\w.-]{0,63}$/.test(name));
  if (invalidName !== undefined)
    throw refuse(
      `names of up to 64 ASCII letters, digits, dots, dashes or underscores that begin with a letter or a digit, got ${JSON.stringify(invalidName.slice(0, 100))}. These names only identify the files. The name that users see in a download is the first argument of job.writeFile`,
    );
  return { ...files };
}

/**
 * Whether the value is a plain object, such as `{ page, thumbnail }`. We must reject a `Map` or a promise, because
 * `Object.keys` finds nothing in them, and the job would silently succeed without any files.
 */
function isObjectOfFiles(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  return isPlainData(value) && !Array.isArray(value) && !isCandidate(value);
}
