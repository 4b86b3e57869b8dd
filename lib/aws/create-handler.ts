import type { SQSEvent } from 'aws-lambda';
import type { SqsHandler } from '../batch/sqs-handler.ts';
import { type Failure, fatal } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import { environmentVariables } from '../core/resources/resources.ts';
import { checkNoMoreArguments } from '../core/setting-names.ts';
import { consoleObserver } from '../core/telemetry/log-lines.ts';
import { createHandlerOn } from '../queues/create-handler.ts';
import type { Definition } from '../queues/definition.ts';
import { findLocalCreator } from '../queues/wrap.ts';
import { onAws } from './on-aws.ts';

/**
 * Creates the Lambda handler of a job, a queue or a consumer. Pass a list for jobs with the same `sharedQueue`.
 *
 * `Lanekeeper` and `lanekeeper build` generate an entry file that calls it. Call it yourself in a file of your own, for
 * example to add middy.
 *
 * @param backend - by default `onAws()`. If `startLocal` or `dev` runs your `wrap`, only its observer is used
 * @throws Failure `definition-invalid` for anything but a definition, `setting-missing` or `table-unknown` if a
 * resource is not configured, and `settings-conflict` if the definition doesn't fit its function and queue. If the
 * function was deployed for another definition, each invocation fails with `entry-wrong`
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
  const createLocalHandler = findLocalCreator();
  // `startLocal` and `dev` show failures in their own way, so they leave out the default log lines.
  if (createLocalHandler)
    return createLocalHandler(
      definition,
      backend.observe === consoleObserver ? undefined : backend.observe,
    );

  const handler = createHandlerOn(definition, backend);
  const mistake = findWrongEntry(definition);
  if (mistake === undefined) return handler;
  // The invocation fails, and not this call, because the file of a used job may export a handler for its own function.
  return (event, context) =>
    isFromOtherQueue(event) ? handler(event, context) : Promise.reject(mistake);
}

/** A container may read further queues beside the one that it was deployed for. */
function isFromOtherQueue({ Records }: SQSEvent): boolean {
  const ownQueue = process.env[environmentVariables.queue]?.split('/').at(-1);
  return (
    !!ownQueue && !Records.some(({ eventSourceARN }) => eventSourceARN.endsWith(`:${ownQueue}`))
  );
}

function findWrongEntry(definition: Definition): Failure | undefined {
  const deployed = process.env[environmentVariables.worker];
  const definitions: readonly { name: string; sharedQueue?: string }[] = [definition].flat();
  const wrong = definitions.find(({ name, sharedQueue = name }) => sharedQueue !== deployed);
  if (!deployed || wrong === undefined) return undefined;
  return fatal(
    'entry-wrong',
    `this function was deployed for "${deployed}", but its entry file passes "${wrong.name}" to createHandler. Correct the file that the config names in entries.${deployed}`,
  );
}
