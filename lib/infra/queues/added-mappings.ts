import { isDeepStrictEqual } from 'node:util';
import { aws_lambda as lambda } from 'aws-cdk-lib';
import type { Rule } from '../../core/resources/queue-limits.ts';
import type { HandlerQueue } from './handler-queue.ts';

/**
 * Lists the rules for the mappings below a function's construct. `addEventSource` puts them there, also on a result of
 * `addAlias`. Our own mapping is beside the function.
 */
export function listAddedMappingRules(handler: lambda.Function, owner: HandlerQueue): Rule[] {
  return handler.node
    .findAll()
    .filter((construct) => construct instanceof lambda.CfnEventSourceMapping)
    .flatMap((mapping) => [buildSourceRule(mapping, owner), buildResponseRule(mapping)]);
}

function buildSourceRule(
  { node, stack, eventSourceArn }: lambda.CfnEventSourceMapping,
  { kind, queue }: HandlerQueue,
): Rule {
  const isOwnQueue = isDeepStrictEqual(
    stack.resolve(eventSourceArn),
    stack.resolve(queue.queueArn),
  );
  return {
    holds: kind === 'fifo-handler' || isOwnQueue,
    message: `${node.path} adds a second event source to a function that can handle only its own queue. Remove that event source, add a defineQueue with a new name, and pass the second queue as the prop functions.NEW_NAME.queue. Don't reuse the name of a deployed handler, because its current queue would be deleted`,
  };
}

function buildResponseRule({
  node,
  stack,
  functionResponseTypes,
}: lambda.CfnEventSourceMapping): Rule {
  return {
    holds: isDeepStrictEqual(stack.resolve(functionResponseTypes), ['ReportBatchItemFailures']),
    message: `${node.path} ignores the handler's response, so Lambda would delete the messages that fail. Give its event source reportBatchItemFailures: true`,
  };
}
