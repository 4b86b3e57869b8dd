import { type FunctionLimits, visibilityTimeoutFactor } from '../../core/queue-limits.ts';
import { findQueueProblems, type QueueProblem } from '../../core/queue-rules.ts';
import { seconds } from '../../core/time.ts';
import { findDeadLetterArn, type QueueAttributes, readMaxReceiveCount } from '../queues.ts';
import {
  type Finding,
  formatAwsCommand,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';
import { addDelivery, allowsDelivery, type Delivery } from './policies.ts';

interface Problem {
  readonly code: string;
  /** Continues a sentence that starts with the queue. */
  readonly text: string;
  /** The attributes that solve the problem. */
  readonly fix: QueueAttributes;
}

interface HandlerSettings extends Partial<FunctionLimits> {
  /** The URL or ARN of the queue to which the handler sends its own dead letters. */
  readonly deadLetters?: string | undefined;
}

/** Checks a queue that is read by a function with the given timeout. `limits` are those that its handler relies on. */
export function checkSourceQueue(
  attributes: QueueAttributes,
  queue: Resource,
  timeoutSeconds: number,
  limits: HandlerSettings = {},
): readonly Finding[] {
  const shape = {
    visibilitySeconds: Number(attributes.VisibilityTimeout ?? 0),
    retentionSeconds: Number(attributes.MessageRetentionPeriod ?? 0),
    maxReceiveCount: findDeadLetterArn(attributes) ? readMaxReceiveCount(attributes) : undefined,
  };
  // The function's timeout may have been changed by hand, so `limits.visibility` can be outdated.
  const visibility = seconds(visibilityTimeoutFactor * timeoutSeconds);
  return report(queue, [
    ...findQueueProblems(shape, { ...limits, visibility }).map((found) =>
      addFix(found, attributes),
    ),
    ...findDeadLetterProblems(attributes, limits, queue.id.endsWith('.fifo')),
  ]);
}

function addFix({ code, text, needed }: QueueProblem, attributes: QueueAttributes): Problem {
  const fixes: Record<QueueProblem['code'], QueueAttributes> = {
    'queue-visibility-short': { VisibilityTimeout: String(needed) },
    'queue-retention-short': { MessageRetentionPeriod: String(needed) },
    'queue-receive-count': redriveTo(findDeadLetterArn(attributes), needed),
    'queue-messages-small': { MaximumMessageSize: String(needed) },
  };
  return { code, text: `${text}. Change that`, fix: fixes[code] };
}

function redriveTo(
  deadLetterTargetArn: string | undefined,
  maxReceiveCount: number | undefined,
): QueueAttributes {
  return { RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount }) };
}

function findDeadLetterProblems(
  attributes: QueueAttributes,
  limits: HandlerSettings,
  isFifo: boolean,
): readonly Problem[] {
  const deadLetterArn = findDeadLetterArn(attributes);
  const { maxReceiveCount = readMaxReceiveCount(attributes) } = limits;
  // SQS requires both queues to be in the same account and region, so only the name can differ.
  const ownName = limits.deadLetters?.split(/[/:]/).at(-1);
  const ownArn = ownName && deadLetterArn?.replace(/[^:]+$/, ownName);
  if (ownArn && ownArn !== deadLetterArn) {
    const text = `has the dead-letter queue ${deadLetterArn}, but its handler sends dead letters to ${ownName}, where a redrive doesn't find them. Use the same for both`;
    return [{ code: 'queue-dead-letters-differ', text, fix: redriveTo(ownArn, maxReceiveCount) }];
  }
  if (deadLetterArn?.endsWith('.fifo') === isFifo) return [];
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

/** Checks a source queue or a dead-letter queue. */
export function checkMessageSize(attributes: QueueAttributes, queue: Resource): readonly Finding[] {
  const maxMessageBytes = Number(attributes.MaximumMessageSize ?? Infinity);
  const problems = findQueueProblems({ maxMessageBytes }).map((found) => addFix(found, attributes));
  return report(queue, problems);
}

/** Checks that SNS may deliver a topic's messages to a queue, given by its ARN. It doesn't evaluate denials. */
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
  return problems.map(({ code, text, fix }) => {
    const command = formatAwsCommand('sqs set-queue-attributes', {
      'queue-url': formatQueueUrl(queue.id),
      attributes: fix,
    });
    return toFinding('error', resourceFailure(queue, code, `${text}: ${command}`));
  });
}

function formatQueueUrl(urlOrArn: string): string {
  const [scheme, partition, , region, account, name] = urlOrArn.split(':');
  if (scheme !== 'arn') return urlOrArn;
  return `https://sqs.${region}.amazonaws.com${partition === 'aws-cn' ? '.cn' : ''}/${account}/${name}`;
}
