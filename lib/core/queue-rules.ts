// What a handler needs of its queues. The constructs check a user's queue with these rules at synthesis, and
// `lanekeeper doctor` checks the deployed one. Each of them names the setting in its own way, by the problem's `code`.

import type { FunctionLimits } from './queue-limits.ts';
import { sizeLimits } from './resources.ts';

/** The settings of a queue, in the units of SQS. One that is not known is not checked. */
export interface QueueShape {
  readonly visibilitySeconds?: number | undefined;
  readonly retentionSeconds?: number | undefined;
  readonly maxReceiveCount?: number | undefined;
  readonly maxMessageBytes?: number | undefined;
}

export interface QueueProblem {
  readonly code:
    | 'queue-visibility-short'
    | 'queue-retention-short'
    | 'queue-receive-count'
    | 'queue-messages-small';
  /** Continues a sentence that starts with the queue. */
  readonly text: string;
  /** The value that solves the problem. */
  readonly needed: number;
}

/** `limits` are those that the queue's handler relies on. A dead-letter queue has none. */
export function findQueueProblems(
  queue: QueueShape,
  limits: Partial<FunctionLimits> = {},
): readonly QueueProblem[] {
  const { visibilitySeconds = Infinity, retentionSeconds = Infinity } = queue;
  const { maxReceiveCount, maxMessageBytes = Infinity } = queue;
  const visibility = (limits.visibility ?? 0) / 1_000;
  const retention = (limits.retention ?? 0) / 1_000;
  const problems: QueueProblem[] = [];
  if (visibilitySeconds < visibility)
    problems.push({
      code: 'queue-visibility-short',
      text: `has a visibility timeout of ${visibilitySeconds} s, but the timeout of its function calls for ${visibility} s`,
      needed: visibility,
    });
  if (retentionSeconds < retention)
    problems.push({
      code: 'queue-retention-short',
      text: `deletes messages after ${retentionSeconds} s, but its handler may let them wait for ${retention} s`,
      needed: retention,
    });
  if (maxReceiveCount && limits.maxReceiveCount && maxReceiveCount !== limits.maxReceiveCount)
    problems.push({
      code: 'queue-receive-count',
      text: `dead-letters a message after ${maxReceiveCount} receives, but its handler expects ${limits.maxReceiveCount}`,
      needed: limits.maxReceiveCount,
    });
  // Terraform's default of 256 KiB is a quarter of what SQS allows.
  if (maxMessageBytes < sizeLimits.sqsMessage)
    problems.push({
      code: 'queue-messages-small',
      text: `accepts messages of up to ${maxMessageBytes} bytes, but a message grows when it is dead-lettered or redriven`,
      needed: sizeLimits.sqsMessage,
    });
  return problems;
}
