// Builds the IAM statements and the default limits that a handler needs for its own SQS queue, on Lambda or in a
// container. `id` identifies that queue within the deployment, and `ownQueueName` is a placeholder for its name in SQS.

import {
  chooseMargin,
  type FunctionLimits,
  sqsMaximum,
  visibilityTimeoutFactor,
} from '../../core/resources/queue-limits.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { tables } from '../../core/stored/names.ts';
import { failurePartition, inboxKey } from '../../core/stored/queue-keys.ts';
import { add, type Duration, multiply, seconds, zero } from '../../core/time.ts';
import { allowNamed, allowTable, ownQueueName, type Statement } from './statements.ts';

export const pollActions: readonly string[] = [
  'sqs:ReceiveMessage',
  'sqs:DeleteMessage',
  'sqs:GetQueueAttributes',
];

/** Lets a handler process and delay the messages of its queue. */
export function allowReceiving(id: string): Statement[] {
  // To delay a message, the handler needs the queue's URL, and Lambda's event has only the ARN.
  const delayActions = ['sqs:ChangeMessageVisibility', 'sqs:GetQueueUrl'];
  return allowNamed([...pollActions, ...delayActions], 'queue', [id]);
}

/** Adds to `allowReceiving` the permission to send to the queue's dead-letter queue. */
export function allowHandling(id: string): Statement[] {
  return [...allowReceiving(id), ...allowNamed(['sqs:SendMessage'], 'dead-letters', [id])];
}

/** Lets a handler use the DynamoDB rows in which it counts the failures of its messages. */
export function allowFailureRows(): Statement {
  const partitions = [failurePartition(ownQueueName, '*')];
  return allowTable(tables.messages, ['read', 'update', 'delete'], partitions);
}

/**
 * Lets a handler use its *inbox*, the DynamoDB rows that record processed messages so that duplicates are skipped.
 *
 * @param names - more inboxes to allow, besides the inbox that is named after the queue. A consumer needs this, because
 * its inbox is named after the consumer
 */
export function allowInbox(names: readonly string[]): Statement {
  const inboxes = [...names, ownQueueName].map((name) => inboxKey({ consumer: name, id: '*' }).pk);
  return allowTable(tables.messages, ['read', 'put'], inboxes);
}

/** Fills in the defaults for a queue and its function. `margin` is the time reserved before the timeout. */
export function buildFunctionLimits(
  timeout: Duration,
  {
    batchSize = 10,
    maxReceiveCount = sqsMaximum.receiveCount,
    margin = chooseMargin(timeout),
  }: { readonly [Name in keyof FunctionLimits]?: FunctionLimits[Name] | undefined } = {},
): FunctionLimits {
  const window = chooseBatchingWindow(batchSize);
  const visibility = add(multiply(timeout, visibilityTimeoutFactor), window);
  const { retention } = sqsMaximum;
  return { timeout, visibility, batchSize, maxReceiveCount, retention, margin };
}

/**
 * Returns how long Lambda may wait to fill a batch. Lambda requires such a window if the batch size is above 10 (API
 * reference, "BatchSize"). Only standard queues get a window from us, because a FIFO queue allows a larger batch only
 * in provisioned mode, which our event source mappings don't use.
 */
export function chooseBatchingWindow(batchSize: number): Duration {
  return batchSize > 10 ? seconds(1) : zero;
}

/**
 * Returns the default `maxConcurrency` for each of `functionCount` functions that read queues.
 *
 * The limit keeps a backlog from using up the account's Lambda concurrency. Each function normally gets 50. But a
 * backlog of events reaches all consumers at the same time, so we also limit the total of all these functions.
 */
export function shareConcurrency(functionCount: number): number {
  // An account's default quota is 1,000 (Lambda developer guide, "Lambda quotas"). We leave 100 of that to other
  // functions, such as lanekeeper's built-in ones.
  const budget = 900;
  const share = Math.min(50, Math.floor(budget / functionCount));
  // An event source mapping accepts no maximum below 2.
  return Math.max(2, share);
}

/** Returns the limits of a container's queue. The container keeps extending the short visibility timeout. */
export function buildContainerLimits(margin: Duration): FunctionLimits {
  const limits = buildFunctionLimits(durations.workerInvocation, { batchSize: 1, margin });
  return { ...limits, visibility: durations.workerLease };
}
