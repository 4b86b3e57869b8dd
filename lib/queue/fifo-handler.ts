import { decidePlainOutcome } from '../batch/answers.ts';
import { type BatchSettings, batchSettingNames } from '../batch/options.ts';
import {
  type BodyParser,
  bodyParserNames,
  checkBodyParser,
  isS3TestEvent,
  parseBody,
} from '../batch/parse-body.ts';
import { checkHandleFunction } from '../batch/shared-call.ts';
import { createSqsHandler, type ProcessMessage, type SqsHandler } from '../batch/sqs-handler.ts';
import type { Message } from '../batch/sqs-messages.ts';
import type { ClassifyError } from '../core/classify/classify-error.ts';
import { settingFailure } from '../core/failure.ts';
import { checkSettingNames } from '../core/setting-names.ts';
import { type HandlerContext, hasTimeLeft } from '../invocation/handler-context.ts';
import type { Backend } from '../ports/backend.ts';
import { checkUses, type Permissions, type Usable } from '../tables/uses.ts';
import { consoleObserver } from '../telemetry/log-lines.ts';
import { createBatchProcessor } from './handle-batch.ts';
import {
  checkDeliverySettings,
  type DeliverySettings,
  resolveDeliveryPolicy,
  retryNames,
} from './options.ts';
import { createMessageProcessor, type MessageHandler } from './process-message.ts';
import {
  bindCode,
  type MessageCode,
  type QueueContext,
  type UsesSetting,
} from './queue-context.ts';

/** Options of {@link fifoHandler} without a backend: your code, how it gets its bodies, and how its batches run. */
export type FifoHandlerSettings<Body> = BatchSettings &
  BodyParser<Body> &
  MessageCode<Message<Body>, HandlerContext, never>;

/** Options of `defineQueue`, and of {@link fifoHandler} with a backend. */
export type QueueSettings<Body, Used = never> = BatchSettings &
  BodyParser<Body> &
  DeliverySettings<Body> &
  UsesSetting<Used> &
  MessageCode<Message<Body>, QueueContext<NoInfer<Used>>>;

export const queueSettingNames = {
  ...batchSettingNames,
  ...bodyParserNames,
  handle: true,
  handleBatch: true,
  retry: retryNames,
  poison: true,
  inbox: true,
  uses: true,
} as const;

/**
 * Creates a Lambda handler for an SQS queue. It processes the messages of a group in order, and different groups in
 * parallel.
 *
 * Without a backend it makes no AWS calls: a failed message returns after the queue's visibility timeout, until the
 * queue's redrive policy applies. With a backend, a failed message is retried with backoff, and the `poison` setting
 * decides what happens if it can't be processed. Outages don't count as failures if the backend has the table
 * `messages`.
 *
 * Standard queues work too. There, every message is its own group.
 *
 * @privateRemarks
 * To follow a message through the source, read on in this order:
 * 1. `batch/sqs-handler.ts` parses the SQS event, and builds the response.
 * 2. `batch/run-batch.ts` runs the groups, and collects the outcome of each message.
 * 3. `queue/process-message.ts` calls your handler and decides that outcome, if there is a backend.
 *
 * @throws Failure if a setting is invalid, or needs a table or target that the backend does not have
 * @example
 * export const handler = fifoHandler({
 *   schema: Order,
 *   async handle(order) {
 *     // An order can arrive twice, so the warehouse needs a key to recognize it.
 *     await ship(order.body, { idempotencyKey: order.body.id });
 *   },
 * });
 */
export function fifoHandler<Body>(settings: FifoHandlerSettings<Body>): SqsHandler;
export function fifoHandler<Body, const Used extends Usable = never>(
  settings: QueueSettings<Body, Used>,
  backend: Backend,
): SqsHandler;
export function fifoHandler<Body>(
  settings: QueueSettings<Body, Usable>,
  backend?: Backend,
): SqsHandler {
  checkSettingNames<object>('fifoHandler', settings, queueSettingNames);
  if (backend === undefined) refuseBackendSettings(settings);
  checkQueueSettings(settings);
  if (backend === undefined) return createPlainHandler(settings as FifoHandlerSettings<Body>);
  const owner = 'the handler';
  return createQueueHandler(settings, backend, { owner, uses: checkUses(owner, settings.uses) });
}

function refuseBackendSettings(settings: DeliverySettings<never> & UsesSetting<Usable>): void {
  for (const name of ['retry', 'poison', 'inbox', 'uses'] as const)
    if (settings[name] !== undefined)
      throw settingFailure(
        `${name} needs a backend: pass onAws() as the second argument of fifoHandler`,
      );
}

/** @throws Failure `setting-invalid` or `setting-unknown` */
export function checkQueueSettings<Body, Used>(settings: QueueSettings<Body, Used>): void {
  checkHandleFunction(settings);
  checkBodyParser(settings);
  checkDeliverySettings(settings);
}

/** Creates the handler of settings that {@link checkQueueSettings} has accepted. */
export function createQueueHandler<Body, Used>(
  settings: QueueSettings<Body, Used>,
  backend: Backend,
  permissions: Permissions,
): SqsHandler {
  const policy = resolveDeliveryPolicy(settings, backend, permissions);
  const handler = {
    parse: createParser(settings, policy.retry.classify),
    ...bindCode(settings, (message) => message as Message<Body>, policy.backend, permissions),
  };
  return createSqsHandler(settings, policy.backend, (batch) =>
    createMessageProcessor(policy, handler, batch),
  );
}

function createPlainHandler<Body>(settings: FifoHandlerSettings<Body>): SqsHandler {
  const observe = settings.observe ?? consoleObserver;
  const parse = createParser(settings);
  return createSqsHandler(settings, { observe }, (batch) => {
    if (settings.handleBatch === undefined)
      return createPlainProcessor({ parse, handle: settings.handle.bind(settings) });
    const handler = { parse, handleBatch: settings.handleBatch.bind(settings) };
    return createBatchProcessor({ handler, batch, observe }, createPlainProcessor);
  });
}

function createParser<Body>(parser: BodyParser<Body>, classify?: ClassifyError) {
  return async (message: Message<string>) =>
    isS3TestEvent(message.body)
      ? undefined
      : { ...message, body: await parseBody(parser, message.body, classify) };
}

/** Without a backend, only the user's handler runs. A message that is not done stays in its queue. */
function createPlainProcessor(handler: MessageHandler<unknown>): ProcessMessage {
  return async (message, context) => {
    const parsed = await handler.parse(message, context);
    if (parsed === undefined) return { kind: 'done' };
    if (!hasTimeLeft(context) && !handler.hasResult?.(parsed)) return { kind: 'not-started' };
    const answer = await handler.handle(parsed, context);
    return decidePlainOutcome(['done', 'retry-later'], answer);
  };
}
