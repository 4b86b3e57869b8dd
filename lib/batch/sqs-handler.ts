import type { Context, SQSBatchResponse, SQSEvent } from 'aws-lambda';
import { type Failure, permanent } from '../core/failure.ts';
import { type Handler, traceInvocation } from '../invocation/handler.ts';
import type { MessageContext } from '../invocation/handler-context.ts';
import { findClock } from '../invocation/system-clock.ts';
import { findWorkerLink } from '../invocation/worker-link.ts';
import type { Visibility } from '../ports/visibility.ts';
import { type BatchEnvironment, type BatchSettings, resolveBatchPolicy } from './options.ts';
import { findMaxReceiveCount, isLastReceive } from './receives.ts';
import { type Outcome, runBatch } from './run-batch.ts';
import { isFifoRecord, type Message, parseSqsEvent } from './sqs-messages.ts';
import { createGroupDelayer, createWorkerDelayer } from './visibility.ts';

/** A Lambda handler for an SQS queue. Its event source mapping needs `ReportBatchItemFailures`. */
export type SqsHandler = Handler<SQSEvent, SQSBatchResponse>;

/** Processes one message. If it throws, only this message fails. */
export interface ProcessMessage {
  (message: Message<string>, context: MessageContext): Promise<Outcome>;
  /** Whether a message's work was done together with an earlier one. */
  readonly hasStarted?: (message: Message<string>) => boolean;
}

/** What an SQS handler needs from outside. Without a way to change their visibility, messages get no delays. */
interface SqsEnvironment extends BatchEnvironment {
  /** A definition has this from its backend. */
  readonly visibility?: Visibility;
  /** A `fifoHandler` has this from its `backoff`. */
  readonly findVisibility?: ((lambdaContext: Context) => Visibility) | undefined;
}

/**
 * Creates a Lambda handler that parses an SQS event, runs its messages, and responds with those that SQS must
 * redeliver.
 *
 * The handlers of queues, jobs and consumers differ only in how they process one message. `createProcessor` is
 * called once per invocation, so invocations share no state.
 */
export function createSqsHandler(
  settings: BatchSettings,
  environment: SqsEnvironment,
  createProcessor: (batch: readonly Message<string>[]) => ProcessMessage,
): SqsHandler {
  const policy = resolveBatchPolicy(settings, environment);
  return traceInvocation(policy.observe, async (event, lambdaContext) => {
    const messages = parseSqsEvent(event);
    const processMessage = createProcessor(messages);
    const worker = findWorkerLink(lambdaContext);
    const maxReceiveCount = findMaxReceiveCount(worker, environment.functionLimits);
    const visibility = environment.visibility ?? environment.findVisibility?.(lambdaContext);
    const reporter = { observe: policy.observe, clock: policy.clock ?? findClock(lambdaContext) };
    const unacknowledged = await runBatch(policy, lambdaContext, {
      messages,
      orderKey,
      describe: (message) => message,
      process(message, context) {
        if (message.groupId === '') throw missingGroupFailure(message);
        if (typeof message.body !== 'string') throw lostBodyFailure(message);
        return processMessage(message, context);
      },
      mustProcess: (message) =>
        processMessage.hasStarted?.(message) || isLastReceive(message.record, maxReceiveCount),
      maxReceiveCount,
      onGroupStopped:
        visibility &&
        (worker
          ? createWorkerDelayer(worker)
          : createGroupDelayer(visibility, maxReceiveCount, reporter)),
    });
    return createBatchResponse(messages, unacknowledged);
  });
}

/** Only the messages of a FIFO queue have an order. */
function orderKey({ record, groupId }: Message<string>): string | undefined {
  return isFifoRecord(record) && groupId !== '' ? groupId : undefined;
}

function missingGroupFailure({ id }: Message<string>): Failure {
  return permanent(
    'group-missing',
    `message ${id} comes from a FIFO queue but has no MessageGroupId, so it can't be processed in order`,
  );
}

/** The message stays in its queue, because a dead letter could not keep its body. The redrive policy can. */
function lostBodyFailure({ id, body }: Message<unknown>): Failure {
  return permanent(
    'body-not-text',
    `the body of message ${id} must be text or JSON data, got ${typeof body}. Remove the middleware that replaces it, and use schema or parse`,
  );
}

/**
 * Lists the messages that stay in the queue, each id once. Lambda deletes all others.
 *
 * `@middy/sqs-partial-batch-failure` takes a response for the result of `Promise.allSettled`, and fails the whole batch
 * if it isn't. So the response also has those entries, in fields that JSON leaves out.
 */
function createBatchResponse(
  messages: readonly Message<string>[],
  unacknowledged: readonly Message<string>[],
): SQSBatchResponse {
  const ids = new Set(unacknowledged.map(({ id }) => id));
  const response = { batchItemFailures: [...ids].map((itemIdentifier) => ({ itemIdentifier })) };
  for (const [index, { id }] of messages.entries()) {
    const value = ids.has(id)
      ? { status: 'rejected', reason: `message ${id} stays in its queue` }
      : { status: 'fulfilled' };
    Object.defineProperty(response, index, { value });
  }
  return response;
}
