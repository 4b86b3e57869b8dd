import type { SQSClient } from '@aws-sdk/client-sqs';
import { fatal } from '../../core/failures/failure.ts';
import { sqsMaximum } from '../../core/resources/queue-limits.ts';
import {
  findDeadLetterProblems,
  findQueueProblems,
  type QueueProblem,
  type QueueReader,
  queueAttributes,
} from '../../core/resources/queue-rules.ts';
import { durations } from '../../core/resources/resources.ts';
import { findDeadLetterArn, readQueueAttributes, toQueueShape } from './queues.ts';

/**
 * Checks the queue of a worker and its dead-letter queue.
 * @throws Failure `settings-conflict`, which lists all their problems
 */
export async function checkQueueSettings(
  sqs: SQSClient,
  url: string,
  kind: QueueReader['kind'],
): Promise<void> {
  const attributes = await readQueueAttributes(sqs, url);
  // A worker sets its own visibility timeout with each receive.
  const queue = { ...toQueueShape(attributes), visibilitySeconds: durations.workerLease / 1_000 };
  // The relay of `postgres` is a plain handler too. Its queue never gives up, and its messages are meant to expire.
  const mayExpire = kind === 'fifo-handler' && queue.maxReceiveCount === sqsMaximum.receiveCount;
  const arn = findDeadLetterArn(attributes);
  // A worker doesn't need the right to read the dead-letter queue. Without it, only `lanekeeper doctor` checks that queue.
  const deadLetters = arn ? await readQueueAttributes(sqs, arn).catch(() => ({})) : {};
  const describe = (subject: string) => (problem: QueueProblem) =>
    `${subject} ${problem.text}. Set its ${queueAttributes[problem.code]} to ${problem.needed}`;
  const problems = [
    ...(mayExpire ? [] : findQueueProblems(queue, { kind })).map(describe(`the queue at ${url}`)),
    ...findDeadLetterProblems(toQueueShape(deadLetters), queue, { kind }).map(
      describe(`the queue ${arn}`),
    ),
  ];
  if (problems.length > 0) throw fatal('settings-conflict', problems.join('\n'));
}
