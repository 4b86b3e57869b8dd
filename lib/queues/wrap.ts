/*
 * Supports `wrap`, the function with which users add middleware to our handlers. This file runs `wrap` in the local
 * environments (`startLocal` and `lanekeeper dev`), and checks the middleware's responses both locally and on AWS.
 *
 * Users write `wrap` for AWS, as in `(definition) => middy(createHandler(definition, onAws({ observe })))`. But a local
 * handler must use its own *backend*, a set of simulated services, instead of AWS. So we redirect the call:
 * 1. `wrapLocally` stores a function that creates the local handler in a global, and calls `wrap`.
 * 2. `wrap` calls `createHandler`, which finds that function with `findLocalCreator`, and returns the local handler.
 * 3. `wrapLocally` removes the global again.
 */

import type { Context, SQSEvent } from 'aws-lambda';
import type { SqsHandler } from '../batch/sqs-handler.ts';
import { describeShape } from '../batch/sqs-messages.ts';
import { type Failure, fatal } from '../core/failures/failure.ts';
import type { Handler } from '../core/invocation/handler.ts';
import { type Backend, type Observer, overrideBackend } from '../core/ports/backend.ts';
import { combineObservers } from '../core/telemetry/compose.ts';
import { toFields } from '../core/values/fields.ts';
import type { Definition } from './definition.ts';

/**
 * A function that adds your middleware to lanekeeper's handlers. It receives a job, a queue or a consumer, passes it to
 * `createHandler`, and returns a Lambda handler. Make it the default export of the file that the `wrap` setting of your
 * config names.
 */
export type Wrap = (
  definition: Definition,
) => (event: SQSEvent, context: Context, ...noCallback: never[]) => unknown;

/** @param observe - the observer (a listener for telemetry events) that the user has passed to `onAws` */
type CreateLocalHandler = (definition: Definition, observe: Observer | undefined) => SqsHandler;

/**
 * The key under which `globalThis` holds the `CreateLocalHandler`. A variable in this module wouldn't work, because
 * `wrap` may import `createHandler` from another copy of lanekeeper, such as the CommonJS build.
 */
const creatorField = Symbol.for('lanekeeper.createLocalHandler');

/**
 * Creates a local handler with `create`, and returns it wrapped in the user's middleware. The handler sends its
 * telemetry both to the user's observer and to `backend.observe`.
 *
 * @throws Failure `config-invalid`, or the error that `wrap` throws
 */
export function wrapLocally(
  wrap: Wrap,
  definition: Definition,
  backend: Backend,
  create: (backend: Backend) => SqsHandler,
): Handler<SQSEvent, unknown> {
  let isCreated = false;
  const createLocalHandler: CreateLocalHandler = (passed, userObserver) => {
    checkSameDefinition(definition, passed);
    isCreated = true;
    const observe = userObserver
      ? combineObservers(userObserver, backend.observe)
      : backend.observe;
    return create(overrideBackend(backend, { observe }));
  };
  Reflect.set(globalThis, creatorField, createLocalHandler);
  try {
    const handler = wrap(definition);
    if (!isCreated) throw wrapFailure('returned without calling createHandler');
    return requireBatchResponse(handler);
  } finally {
    Reflect.deleteProperty(globalThis, creatorField);
  }
}

/**
 * Throws unless `wrap` has passed its own argument on to `createHandler`. Otherwise the deployed function would run the
 * definition that `wrap` has passed, while the local handler would still run the definition from the config.
 */
function checkSameDefinition(given: Definition, passed: Definition): void {
  // A `Definition` can also be a list of jobs that share a queue, so we compare both as lists.
  const [expected, actual] = [[given].flat(), [passed].flat()];
  if (expected.length === actual.length && expected.every((each) => actual.includes(each))) return;
  const names = expected.map(({ name }) => `"${name}"`).join(', ');
  throw fatal(
    'config-invalid',
    `your "wrap" function must pass its own argument (${names}) to createHandler, but it passed something else. Write it as (definition) => middy(createHandler(definition), { timeoutEarlyInMillis: 0 })`,
  );
}

/**
 * Fails the invocation if middleware answers a batch without `batchItemFailures`. Lambda would take that for a success,
 * and delete all messages. Other events, such as a warm-up, may get any response.
 *
 * On AWS, this function is called by a Lambda function's generated entry file, or by `startWorker` in a container.
 */
export function requireBatchResponse(handler: ReturnType<Wrap>): Handler<SQSEvent, unknown> {
  if (typeof handler !== 'function') throw wrapFailure(`returned ${handler} instead of a handler`);
  return async (event, context, ...rest) => {
    // We look at the event before we call the handler, because middleware may change the event.
    const isBatch = event?.Records?.[0]?.eventSource === 'aws:sqs';
    const response = await handler(event, context, ...rest);
    if (!isBatch || Array.isArray(toFields(response)['batchItemFailures'])) return response;
    throw fatal(
      'response-invalid',
      `the handler from your "wrap" function must return { batchItemFailures }, got ${describeShape(response)}. The messages stay in the queue. Return lanekeeper's response unchanged, and remove middleware that turns errors into responses, such as @middy/http-error-handler`,
    );
  };
}

const wrapFailure = (problem: string): Failure =>
  fatal(
    'config-invalid',
    `your "wrap" function ${problem}. Write it as (definition) => middy(createHandler(definition), { timeoutEarlyInMillis: 0 }). It can't be async, so move any asynchronous setup into middleware`,
  );

/** Returns `undefined` unless {@link wrapLocally} is running. */
export function findLocalCreator(): CreateLocalHandler | undefined {
  return Reflect.get(globalThis, creatorField);
}
