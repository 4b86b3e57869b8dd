/*
 * Finds the settings of an SQS queue that don't suit the handler that reads it. The CDK constructs use this to check a
 * queue that the user passes in. `lanekeeper doctor` checks deployed queues with it, and so does `startWorker`, which
 * runs a handler in a container instead of Lambda. Each caller adds its own advice on how to change the setting.
 */

import { targets } from '../stored/names.ts';
import { type FunctionLimits, outageRule, sqsMaximum } from './queue-limits.ts';
import { sizeLimits } from './timeouts-and-sizes.ts';

/** The settings of a queue, in the units that SQS uses. A setting that is `undefined` is unknown, and isn't checked. */
export interface QueueShape {
  readonly visibilitySeconds?: number | undefined;
  readonly retentionSeconds?: number | undefined;
  readonly delaySeconds?: number | undefined;
  readonly maxReceiveCount?: number | undefined;
  readonly maxMessageBytes?: number | undefined;
}

/**
 * The handler that reads a queue, and the limits that it expects the queue to have. Durations are in milliseconds. A
 * `fifoHandler` relies only on the visibility timeout.
 */
export interface QueueReader extends Partial<FunctionLimits> {
  /** `definition` covers the remaining handlers, such as those from `defineQueue` and `defineConsumer`. */
  readonly kind: 'fifo-handler' | 'definition' | 'job';
}

/** The attribute of SQS that each problem is about. */
export const queueAttributes = {
  'queue-visibility-short': 'VisibilityTimeout',
  'queue-retention-short': 'MessageRetentionPeriod',
  'queue-receive-count': 'maxReceiveCount',
  'queue-delayed': 'DelaySeconds',
  'queue-messages-small': 'MaximumMessageSize',
} as const;

export interface QueueProblem {
  readonly code: keyof typeof queueAttributes;
  /** The rest of a sentence whose subject is the queue, such as "delays each message by 5 s, so …". */
  readonly text: string;
  /** The value of the SQS attribute that would solve the problem. */
  readonly needed: number;
}

const longestRetentionSeconds = sqsMaximum.retention / 1_000;

export function findQueueProblems(queue: QueueShape, reader: QueueReader): QueueProblem[] {
  const problems = [checkVisibility(queue, reader)];
  if (reader.kind === 'fifo-handler') {
    problems.push(checkTimeForReceives(queue));
  } else {
    problems.push(
      checkQueueRetention(queue, reader),
      checkReceiveCount(queue, reader),
      checkMessageSize(queue),
    );
  }
  if (reader.kind === 'job') problems.push(checkDelay(queue));
  return problems.filter((each) => each !== undefined);
}

/** Checks `deadLetters`, which is the dead-letter queue of `queue`. */
export function findDeadLetterProblems(
  deadLetters: QueueShape,
  queue: QueueShape,
  reader: QueueReader,
): QueueProblem[] {
  const problems =
    reader.kind === 'fifo-handler'
      ? [checkDeadLetterRetention(deadLetters, queue.retentionSeconds ?? 0)]
      : [
          checkDeadLetterRetention(deadLetters, findNeededRetention(reader)),
          checkMessageSize(deadLetters),
        ];
  return problems.filter((each) => each !== undefined);
}

function checkVisibility(
  { visibilitySeconds = Infinity }: QueueShape,
  reader: QueueReader,
): QueueProblem | undefined {
  const needed = (reader.visibility ?? 0) / 1_000;
  if (visibilitySeconds >= needed) return undefined;
  const text = `has a visibility timeout of ${visibilitySeconds} s, but the timeout of its function calls for ${needed} s`;
  return { code: 'queue-visibility-short', text, needed };
}

/** A message that keeps failing must reach the dead-letter queue before SQS deletes it. */
function checkTimeForReceives(queue: QueueShape): QueueProblem | undefined {
  const { retentionSeconds = Infinity, maxReceiveCount = 0, visibilitySeconds = 0 } = queue;
  const total = maxReceiveCount * visibilitySeconds;
  if (total < retentionSeconds) return undefined;
  const text = `deletes messages after ${retentionSeconds} s, but ${maxReceiveCount} receives with a visibility timeout of ${visibilitySeconds} s take ${total} s, so a failing message never reaches the dead-letter queue`;
  // Advise a longer retention if SQS allows one that is long enough. Otherwise, advise the most receives that fit into
  // the present retention.
  if (total < longestRetentionSeconds) {
    const needed = Math.min(total + visibilitySeconds, longestRetentionSeconds);
    return { code: 'queue-retention-short', text, needed };
  }
  const needed = Math.ceil(retentionSeconds / visibilitySeconds) - 1;
  return { code: 'queue-receive-count', text, needed };
}

function checkQueueRetention(
  { retentionSeconds = Infinity }: QueueShape,
  reader: QueueReader,
): QueueProblem | undefined {
  const needed = findNeededRetention(reader);
  if (retentionSeconds >= needed) return undefined;
  const text = `deletes messages after ${retentionSeconds} s, but lanekeeper expects it to keep them for ${needed} s, to leave time for retries and outages`;
  return { code: 'queue-retention-short', text, needed };
}

/** Returns the seconds for which the handler expects SQS to keep a message, which by default is SQS's maximum. */
const findNeededRetention = ({ retention = sqsMaximum.retention }: QueueReader) =>
  retention / 1_000;

/**
 * Checks the queue's `maxReceiveCount`. There are two cases:
 *
 * - A Lambda function gets the value in an environment variable and relies on it, so the queue must have exactly the
 *   `expected` value.
 * - `startWorker` reads the value from the queue, so it passes no `expected` value. Any value is then fine that lasts
 *   for a day of outage. While a service is down, the handler keeps retrying, and each retry uses up a receive.
 */
function checkReceiveCount(
  { maxReceiveCount }: QueueShape,
  { maxReceiveCount: expected }: QueueReader,
): QueueProblem | undefined {
  if (maxReceiveCount === undefined || maxReceiveCount === expected) return undefined;
  if (expected === undefined && outageRule(maxReceiveCount).holds) return undefined;
  const reason = expected
    ? `its handler expects ${expected}`
    : 'lanekeeper needs more receives to keep retrying during an outage';
  const text = `dead-letters a message after ${maxReceiveCount} receives, but ${reason}`;
  return { code: 'queue-receive-count', text, needed: expected ?? sqsMaximum.receiveCount };
}

/**
 * A queue must accept the largest messages that SQS allows. Terraform's default of 256 KiB is only a quarter of that.
 */
function checkMessageSize({ maxMessageBytes = Infinity }: QueueShape): QueueProblem | undefined {
  if (maxMessageBytes >= sizeLimits.sqsMessage) return undefined;
  const text = `accepts messages of up to ${maxMessageBytes} bytes, but must accept ${sizeLimits.sqsMessage}, because a message grows when it is dead-lettered or redriven`;
  return { code: 'queue-messages-small', text, needed: sizeLimits.sqsMessage };
}

function checkDelay({ delaySeconds = 0 }: QueueShape): QueueProblem | undefined {
  if (delaySeconds === 0) return undefined;
  const text = `delays each message by ${delaySeconds} s, so every job would start that much later, and again after each wait`;
  return { code: 'queue-delayed', text, needed: 0 };
}

function checkDeadLetterRetention(
  { retentionSeconds = Infinity }: QueueShape,
  needed: number,
): QueueProblem | undefined {
  if (retentionSeconds >= needed) return undefined;
  const text = `deletes dead letters after ${retentionSeconds} s, but must keep them as long as the source queue should keep its messages, which is ${needed} s`;
  return { code: 'queue-retention-short', text, needed };
}

/**
 * Whether a target must be a FIFO queue or topic, because it carries messages that must stay in order, such as those of
 * jobs and events. Any other target, such as a user's own queue, may be a standard one.
 */
export function needsFifo(targetName: string): boolean {
  const prefixes = [targets.job(''), targets.consumer('')];
  const names: readonly string[] = [targets.events, targets.postgres];
  return names.includes(targetName) || prefixes.some((prefix) => targetName.startsWith(prefix));
}
