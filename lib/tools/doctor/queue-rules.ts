/*
 * The rules by which `lanekeeper doctor` judges the attributes of a deployed SQS queue. Each problem is reported with
 * an AWS CLI command that fixes it. The rules that the CDK constructs also use come from core/resources/queue-rules.ts.
 */

import {
  findDeadLetterArn,
  type QueueAttributes,
  readMaxReceiveCount,
  toQueueShape,
} from '../../aws/sqs/queues.ts';
import { fifoHandlerReceiveCount, sqsMaximum } from '../../core/resources/queue-limits.ts';
import {
  findDeadLetterProblems,
  findQueueProblems,
  type QueueProblem,
  type QueueReader,
  queueAttributes,
} from '../../core/resources/queue-rules.ts';
import { createFinding, type Finding, formatAwsCall, type Resource } from './finding.ts';
import { addDelivery, allowsDelivery, type Delivery } from './policies.ts';

interface Problem {
  readonly code: string;
  /** Continues a sentence that starts with the queue. */
  readonly text: string;
  /** The attributes that solve the problem. */
  readonly fix: QueueAttributes;
  /** @default 'error' */
  readonly level?: Finding['level'];
}

/** Describes the handler that reads a queue. `QueueReader` adds the handler's kind and the settings it expects. */
export interface HandlerSettings extends QueueReader {
  /** The URL or ARN of the queue to which the handler sends its own dead letters. */
  readonly deadLetters?: string | undefined;
}

/** Checks that a queue suits the handler that reads it. */
export function checkSourceQueue(
  attributes: QueueAttributes,
  queue: Resource,
  handler: HandlerSettings,
): readonly Finding[] {
  const problems = findQueueProblems(toQueueShape(attributes), handler);
  return report(queue, [
    ...problems.map((found) => addFix(found, attributes)),
    ...findRedriveProblems(attributes, handler, queue.id.endsWith('.fifo')),
    ...(handler.kind === 'fifo-handler' ? warnOfFewReceives(attributes) : []),
  ]);
}

/**
 * Warns of a low `maxReceiveCount`. Each attempt of a `fifoHandler` counts as a receive, even if it has only failed
 * because a service that the handler calls is down.
 */
function warnOfFewReceives(attributes: QueueAttributes): readonly Problem[] {
  const count = readMaxReceiveCount(attributes);
  if (count >= fifoHandlerReceiveCount) return [];
  const text = `has a maxReceiveCount of only ${count}, so a short outage turns good messages into dead letters. Raise it to at least ${fifoHandlerReceiveCount}`;
  const fix = redriveTo(findDeadLetterArn(attributes), fifoHandlerReceiveCount);
  return [{ code: 'queue-few-receives', text, fix, level: 'warning' }];
}

/** Checks a dead-letter queue. `source` has the attributes of the queue from which the dead letters come. */
export function checkDeadLetterQueue(
  attributes: QueueAttributes,
  queue: Resource,
  source: QueueAttributes,
  handler: QueueReader,
): readonly Finding[] {
  const problems = findDeadLetterProblems(toQueueShape(attributes), toQueueShape(source), handler);
  return report(
    queue,
    problems.map((found) => addFix(found, attributes)),
  );
}

function addFix({ code, text, needed }: QueueProblem, attributes: QueueAttributes): Problem {
  const fix =
    code === 'queue-receive-count'
      ? redriveTo(findDeadLetterArn(attributes), needed)
      : { [queueAttributes[code]]: String(needed) };
  return { code, text: `${text}. To fix it, run`, fix };
}

function redriveTo(
  deadLetterTargetArn: string | undefined,
  maxReceiveCount: number | undefined,
): QueueAttributes {
  return { RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount }) };
}

/**
 * Checks that the queue's redrive policy names a dead-letter queue of the same type (FIFO or standard). If the handler
 * sends dead letters itself, it must send them to that same dead-letter queue.
 */
function findRedriveProblems(
  attributes: QueueAttributes,
  handler: HandlerSettings,
  isFifo: boolean,
): readonly Problem[] {
  const deadLetterArn = findDeadLetterArn(attributes);
  // A fix replaces the whole redrive policy, so it needs a `maxReceiveCount`. We use the count that the handler
  // expects, if any. Otherwise a `fifoHandler` keeps its queue's count, which is its limit on attempts. The other
  // handlers count their attempts themselves, so they get SQS's maximum.
  const defaultReceiveCount =
    handler.kind === 'fifo-handler' ? readMaxReceiveCount(attributes) : sqsMaximum.receiveCount;
  const { maxReceiveCount = defaultReceiveCount } = handler;
  // Build the ARN of the handler's dead-letter queue by putting its name into the ARN from the redrive policy. Only the
  // name can differ, because SQS requires a dead-letter queue to be in the same account and region as its source.
  const handlerTargetName = handler.deadLetters?.split(/[/:]/).at(-1);
  const handlerTargetArn = handlerTargetName && deadLetterArn?.replace(/[^:]+$/, handlerTargetName);
  if (handlerTargetArn && handlerTargetArn !== deadLetterArn) {
    const text = `has the dead-letter queue ${deadLetterArn}, but its handler sends dead letters to ${handlerTargetName}, so a redrive would miss them. First deal with the messages in the current dead-letter queue, because the change leaves them behind. Then make ${handlerTargetName} the queue's dead-letter queue`;
    return [
      {
        code: 'queue-dead-letters-differ',
        text,
        fix: redriveTo(handlerTargetArn, maxReceiveCount),
      },
    ];
  }
  const hasDeadLetterQueueOfSameType = deadLetterArn?.endsWith('.fifo') === isFifo;
  if (hasDeadLetterQueueOfSameType) return [];
  const [type, fate] = isFifo
    ? ['FIFO', 'blocks its group']
    : ['standard', 'is lost when it expires'];
  const problem = deadLetterArn
    ? `has the dead-letter queue ${deadLetterArn}, which is not ${type}`
    : `has no dead-letter queue, so a message that keeps failing ${fate}`;
  const text = `${problem}. Set a redrive policy with a ${type} queue`;
  const fix = redriveTo('DEAD_LETTER_QUEUE_ARN', maxReceiveCount);
  return [{ code: 'queue-without-dead-letters', text, fix }];
}

/** Checks that SNS may deliver a topic's messages to a queue, whose `id` must be its ARN. Ignores Deny statements. */
export function checkSubscribedQueue(
  attributes: QueueAttributes,
  queue: Resource,
  topicArn: string,
): readonly Finding[] {
  const delivery: Delivery = {
    service: 'sns',
    action: 'sqs:SendMessage',
    targetArn: queue.id,
    sourceArn: topicArn,
  };
  const problems: Problem[] = [];
  if (!allowsDelivery(attributes.Policy, delivery))
    problems.push({
      code: 'queue-refuses-topic',
      text: `has no policy that lets ${topicArn} send to it. Add a statement`,
      fix: { Policy: addDelivery(attributes.Policy, delivery) },
    });
  if (attributes.KmsMasterKeyId?.endsWith('alias/aws/sqs'))
    problems.push({
      code: 'queue-key-unusable',
      text: "is encrypted with the key alias/aws/sqs, which SNS may not use. Use a key of your own, or SQS's encryption",
      fix: { KmsMasterKeyId: '', SqsManagedSseEnabled: 'true' },
    });
  return report(queue, problems);
}

function report(queue: Resource, problems: readonly Problem[]): readonly Finding[] {
  return problems.map(({ code, text, fix, level }) => {
    const call = formatAwsCall('sqs set-queue-attributes', {
      'queue-url': formatQueueUrl(queue.id),
      attributes: fix,
    });
    return { ...createFinding(queue, code, text, level), repair: [call] };
  });
}

function formatQueueUrl(urlOrArn: string): string {
  const [scheme, partition, , region, account, name] = urlOrArn.split(':');
  if (scheme !== 'arn') return urlOrArn;
  return `https://sqs.${region}.amazonaws.com${partition === 'aws-cn' ? '.cn' : ''}/${account}/${name}`;
}
