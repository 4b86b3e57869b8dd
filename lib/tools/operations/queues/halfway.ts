import { Failure, isFailure } from '../../../core/failures/failure.ts';
import { formatError } from '../format.ts';

/**
 * Returns the error of an action that has failed halfway, with a sentence on what it has done.
 *
 * @param progress - such as `the purge had deleted 3 dead letters`
 */
export function addProgress(cause: unknown, progress: string): Error {
  const append = (text: string) => `${text.replace(/\.$/, '')}. Before this error, ${progress}`;
  if (!isFailure(cause)) return new Error(append(formatError(cause)), { cause });
  return new Failure(cause.code, append(cause.message), { action: cause.action, cause });
}
