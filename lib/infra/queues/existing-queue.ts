import { aws_sqs as sqs, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { permanent } from '../../core/failure.ts';
import type { FunctionLimits, Rule } from '../../core/queue-limits.ts';
import { sizeLimits } from '../../core/resources.ts';
import { type Duration, formatDuration } from '../../core/time.ts';
import {
  addRules,
  findDeadLetterQueue,
  listLocationRules,
  mayBeFifo,
} from '../checks/existing-resources.ts';
import { registerUse } from '../checks/resource-users.ts';
import type { QueuePairProps } from './queue-pair.ts';

/** The construct of the handler that reads the queue. */
interface QueueOwner extends Construct {
  readonly queue: sqs.IQueue;
  readonly deadLetters: sqs.IQueue;
  readonly limits: FunctionLimits;
}

/** Returns the user's queue and its dead-letter queue. */
export function useExistingQueue(
  owner: QueueOwner,
  queue: sqs.IQueue,
  props: QueuePairProps,
): Pick<QueueOwner, 'queue' | 'deadLetters'> {
  const deadLetters = findDeadLetterQueue(props);
  if (deadLetters !== undefined) return { queue, deadLetters };
  throw permanent(
    'settings-conflict',
    `${owner.node.path}: the queue ${queue.node.path} has no known dead-letter queue. Give it one, and pass that as deadLetterQueue`,
  );
}

/** Fails the synthesis if the user's queues belong to another handler, or contradict this one's limits. */
export function checkExistingQueues(owner: QueueOwner, props: QueuePairProps): void {
  const { queue, fifo = true, contentBasedDeduplication } = props;
  const pair = { queue: owner.queue, deadLetterQueue: owner.deadLetters };
  for (const setting of ['queue', 'deadLetterQueue'] as const)
    registerUse(owner, { setting, resource: pair[setting], name: pair[setting].queueName });
  addRules(owner, () => [
    {
      holds: owner.queue.queueArn !== owner.deadLetters.queueArn,
      message: `queue and deadLetterQueue are both ${owner.queue.node.path}. Pass two different queues`,
    },
    ...listQueueRules(owner, 'queue', queue, fifo),
    ...listQueueRules(owner, 'deadLetterQueue', findDeadLetterQueue(props), fifo),
    ...(queue instanceof sqs.Queue ? listLimitRules(owner, queue) : []),
    {
      holds: queue === undefined || contentBasedDeduplication === undefined,
      message:
        'contentBasedDeduplication applies only to a new queue. Set it on your own queue instead',
    },
  ]);
}

function listQueueRules(
  owner: QueueOwner,
  setting: string,
  queue: sqs.IQueue | undefined,
  fifo: boolean,
): Rule[] {
  if (queue === undefined) return [];
  const resource = queue.node.defaultChild;
  const { maximumMessageSize: bytes = sizeLimits.sqsMessage } =
    resource instanceof sqs.CfnQueue ? resource : {};
  return [
    {
      holds: !fifo || mayBeFifo(queue, queue.queueName),
      message: `${setting} (${queue.node.path}) is a standard queue, which doesn't keep messages in order. Pass a FIFO queue. A QueueFunction also takes it with fifo: false`,
    },
    {
      holds: fifo || !queue.fifo,
      message: `${setting} (${queue.node.path}) is a FIFO queue, but fifo is false. Remove that setting, or pass a standard queue`,
    },
    {
      holds: Token.isUnresolved(bytes) || bytes >= sizeLimits.sqsMessage,
      message: `${setting} accepts messages of up to ${bytes} bytes, but a message grows when it is dead-lettered or redriven. Remove maxMessageSizeBytes, or set it to ${sizeLimits.sqsMessage}`,
    },
    ...listLocationRules(owner, setting, { resource: queue, arn: queue.queueArn }),
  ];
}

function listLimitRules({ limits, deadLetters }: QueueOwner, queue: sqs.Queue): Rule[] {
  // The defaults are those of SQS, in seconds.
  const { visibilityTimeout = 30, messageRetentionPeriod = 345_600 } = queue.node
    .defaultChild as sqs.CfnQueue;
  const { queue: target, maxReceiveCount = limits.maxReceiveCount } = queue.deadLetterQueue ?? {};
  const isAtLeast = (seconds: number, needed: Duration) =>
    Token.isUnresolved(seconds) || seconds * 1_000 >= needed;
  return [
    {
      holds: isAtLeast(visibilityTimeout, limits.visibility),
      message: `queue has a visibilityTimeout of ${visibilityTimeout} s, but its handler needs ${formatDuration(limits.visibility)}. Raise it, or shorten the function's timeout`,
    },
    {
      holds: isAtLeast(messageRetentionPeriod, limits.retention),
      message: `queue has a retentionPeriod of ${messageRetentionPeriod} s, but its handler may let messages wait for ${formatDuration(limits.retention)}. Raise it to Duration.days(14)`,
    },
    {
      holds: target?.queueArn === deadLetters.queueArn,
      message: `queue sends its dead letters to ${target?.node.path ?? 'no queue'}, but deadLetterQueue is ${deadLetters.node.path}. Use the same for both`,
    },
    {
      holds: Token.isUnresolved(maxReceiveCount) || maxReceiveCount === limits.maxReceiveCount,
      message: `queue has a maxReceiveCount of ${maxReceiveCount}, but its handler expects ${limits.maxReceiveCount}. Use the same number for both`,
    },
  ];
}
