import type { SqsHandler } from '../batch/sqs-handler.ts';
import { checkNoMoreArguments } from '../core/setting-names.ts';
import { createHandler as createOnBackend } from '../definitions/create-handler.ts';
import type { Definition } from '../definitions/definition.ts';
import type { Backend } from '../ports/backend.ts';
import { onAws } from './on-aws.ts';

/**
 * Creates the Lambda handler of a job, a queue or a consumer. Pass a list for jobs with the same `sharedQueue`.
 *
 * The entries that `Lanekeeper` and `lanekeeper build` generate call it. So do yours, for example to add middy.
 *
 * @param backend - by default `onAws()`
 * @throws Failure `definition-invalid`, `setting-missing` if the backend lacks a resource that the definition needs,
 * or `settings-conflict` if its settings don't fit those of the function and its queue
 * @example
 * export const handler = createHandler(exportJob);
 */
export function createHandler(definition: Definition, backend?: Backend): SqsHandler;
export function createHandler(
  definition: Definition,
  backend: Backend = onAws(),
  ...rest: unknown[]
): SqsHandler {
  checkNoMoreArguments('createHandler', rest);
  return createOnBackend(definition, backend);
}
