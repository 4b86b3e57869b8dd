/*
 * Creates the Lambda handler for a *definition*, which is a job, a queue or a consumer. It also checks that a process
 * runs the definition for which it was deployed, whose name is in the environment variable `LANEKEEPER_WORKER`.
 * `startWorker`, which runs definitions in a container instead of on Lambda, uses the same check.
 */

import type { SqsHandler } from '../batch/sqs-handler.ts';
import { type Failure, fatal } from '../core/failures/failure.ts';
import { findWorkerLink } from '../core/invocation/worker-link.ts';
import type { Backend } from '../core/ports/backend.ts';
import { environmentVariables } from '../core/resources/environment.ts';
import { checkNoMoreArguments } from '../core/setting-names.ts';
import { consoleObserver } from '../core/telemetry/log-lines.ts';
import { toFields } from '../core/values/fields.ts';
import { createHandlerOn } from '../queues/create-handler.ts';
import type { Definition } from '../queues/definition.ts';
import { findLocalCreator } from '../queues/wrap.ts';
import { onAws } from './on-aws.ts';

/**
 * Creates the Lambda handler for a job, a queue or a consumer. For jobs that have the same `sharedQueue`, pass a list
 * of those jobs.
 *
 * You usually don't need to call this function, because the `Lanekeeper` construct and `lanekeeper build` generate an
 * entry file that calls it. Call it in your own file if you want to change the handler, for example to add middy.
 *
 * Don't put the resulting handler in the `queues` of `startWorker`, because the worker couldn't see the definition's
 * timeout and concurrency. Pass the definition itself, and call `createHandler` in the worker's `wrap` function.
 *
 * @param backend - The services that the handler uses, which are `onAws()` by default. When `startLocal` or
 * `lanekeeper dev` runs your `wrap` function, the handler uses local services instead, and keeps only the `observe`
 * setting of this backend.
 * @throws Failure `definition-invalid` if the first argument is not a definition, `setting-missing` or `table-unknown`
 * if a resource is not configured, and `settings-conflict` if the definition's settings don't fit its Lambda function
 * and its queue. If the Lambda function was deployed for a different definition, each invocation fails with
 * `entry-wrong`.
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
  // `createLocalHandler` exists only while `startLocal` or `lanekeeper dev` is calling the user's `wrap`. Both tools
  // show failures in their own way, so we leave out the default observer, which writes log lines.
  const createLocalHandler = findLocalCreator();
  if (createLocalHandler)
    return createLocalHandler(
      definition,
      backend.observe === consoleObserver ? undefined : backend.observe,
    );

  const handler = createHandlerOn(definition, backend);
  const mismatch = findWorkerMismatch(definition);
  return async (event, context) => {
    // In a container, this throws if `startWorker` was given this handler instead of the definition (see above).
    findWorkerLink(context)?.requireDefinition();
    // We throw only when the handler is invoked, because merely creating it may be harmless. Suppose that a queue
    // submits a job, whose file also exports `createHandler(job)`. The queue's function imports that file, and so
    // creates the job's handler too, but never invokes it.
    if (mismatch) throw wrongEntryFailure(mismatch.deployed, mismatch.given);
    return handler(event, context);
  };
}

/** A definition, or just the name of a built-in handler: the one that sends the messages of the PostgreSQL outbox. */
type Named = Definition | { readonly name: string };

/**
 * Checks that a container was deployed for the definition and the queue that `startWorker` was given. The environment
 * variables of a process name the tables, the dead-letter queue and the metrics of one queue, so they would be wrong
 * for any other queue.
 *
 * @throws Failure `entry-wrong`
 */
export function checkDeployedFor(url: string, definition: Named): void {
  const mismatch = findWorkerMismatch(definition);
  if (mismatch)
    throw fatal(
      'entry-wrong',
      `${environmentVariables.worker} says that this process is for "${mismatch.deployed}", but startWorker was asked to run "${mismatch.given}". Check that the container's command starts the right file. Each job, queue or consumer needs its own process, except for jobs with the same sharedQueue`,
    );
  const ownUrl = process.env[environmentVariables.queue];
  if (ownUrl && ownUrl !== url)
    throw fatal(
      'entry-wrong',
      `this process was deployed for the queue ${ownUrl}, but startWorker got the queue ${url}. Pass only process.env.${environmentVariables.queue} as the URL in the setting "queues". Any other queue needs its own definition and its own process`,
    );
}

/** Returns the deployed name and the given name if they differ, or `undefined` if they match or one is missing. */
function findWorkerMismatch(definition: Named) {
  const deployed = process.env[environmentVariables.worker];
  const definitions = [definition].flat().map(toFields);
  // A job with a `sharedQueue` is deployed under the name of that queue.
  const givenNames = definitions.map(({ name, sharedQueue = name }) => sharedQueue);
  const given = givenNames.find((name) => name !== deployed);
  return deployed && typeof given === 'string' ? { deployed, given } : undefined;
}

function wrongEntryFailure(deployed: string, given: string): Failure {
  return fatal(
    'entry-wrong',
    `this function was deployed for "${deployed}", but its entry file passes "${given}" to createHandler. Correct the file that the config names in entries.${deployed}`,
  );
}
