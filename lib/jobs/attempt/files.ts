// `job.writeFile` and `job.promote`, as the job's code calls them. candidates.ts explains how a file becomes the result.

import {
  type Candidate,
  type CompleteAnswer,
  createCompletion,
  isAnswer,
} from '../../batch/answers.ts';
import { settingFailure } from '../../core/failures/failure.ts';
import { checkContentType, formatDisposition } from '../../core/ports/bucket.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { type Bytes, checkCandidateName, toCandidate } from '../candidates.ts';
import type { StepRunner } from '../steps/step-runner.ts';
import type { AttemptState } from './attempt.ts';
import type { JobCode } from './job-code.ts';
import { isStream, StreamSource } from './stream-source.ts';

interface Writer {
  readonly attempt: AttemptState;
  readonly steps: StepRunner;
  readonly code: JobCode;
}

/**
 * Uploads a file for the job's code.
 *
 * That code may never get to see the error of a stream's upload:
 * 1. It calls `job.writeFile`, fills the stream, and means to await the upload afterwards.
 * 2. S3 fails, so nobody reads the stream any more.
 * 3. The code waits for `drain` until its time is up, or throws because the stream has closed.
 *
 * So in that case, the function that has called `job.writeFile` fails with the upload's error.
 */
export function writeFile(
  { attempt, steps: { requests }, code }: Writer,
  name: string,
  data: Bytes | AsyncIterable<Bytes>,
  options: { readonly contentType: string },
): Promise<Candidate> {
  async function upload(source: typeof data): Promise<Candidate> {
    const contentType = checkContentType(options?.contentType);
    checkRequestFields('job.writeFile', options, { contentType: true });
    const objectName = checkCandidateName(name);
    const headers = { contentType, contentDisposition: formatDisposition(name) };
    return toCandidate(attempt.job, await attempt.upload(objectName, source, headers));
  }
  if (!isStream(data)) return requests.add(requests.finishBeforeWaiting(upload(data)));

  const source = new StreamSource(data);
  const caller = code.getCaller();
  // A stream may itself call a wait, and its upload can't end before that does. So it doesn't keep the job from waiting.
  const uploading = requests.add(
    upload(source).catch((error: unknown) => {
      if (!source.hasEnded && !uploading.isAwaited) caller.fail(error);
      source.close(error);
      throw error;
    }),
  );
  return uploading;
}

/**
 * Tells the job's code the key of a file, and adds that file to the completion that the code builds with it.
 *
 * @throws Failure `file-of-another-attempt` or `setting-invalid`
 */
export function promote(
  attempt: AttemptState,
  file: Candidate,
  complete: (fileKey: string) => unknown,
): CompleteAnswer<unknown> {
  const { key } = attempt.getObject('job.promote', file);
  const answer = typeof complete === 'function' ? complete(key) : undefined;
  if (!isAnswer<CompleteAnswer<unknown>>(answer, ['complete']) || (answer.file ?? file) !== file)
    throw settingFailure(
      'job.promote needs a function that is not async, and returns job.complete(…) without another file, as in job.promote(file, (key) => job.complete({ output: { key } }))',
    );
  attempt.answers.forget(answer);
  const { output, writes } = answer;
  return attempt.answers.track('job.promote(…)', createCompletion({ file, output, writes }));
}
