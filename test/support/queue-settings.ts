// Existing queues, and what synthesis, the doctor and `startWorker` must say about each.

import type { QueueReader } from '../../lib/core/resources/queue-rules.ts';

const best = {
  VisibilityTimeout: 360,
  MessageRetentionPeriod: 14 * 86_400,
  DelaySeconds: 0,
  MaximumMessageSize: 1_048_576,
  maxReceiveCount: 1_000,
};

export type QueueSettings = typeof best;

const fourDays = { MessageRetentionPeriod: 345_600 };
const small = { MaximumMessageSize: 262_144 };
const delayed = { DelaySeconds: 900 };

type Changes = Partial<QueueSettings>;

/** `fix` is the attribute and the value that solve the problem. */
type Problem = readonly [text: string, fix: string];

const rows: readonly (readonly [QueueReader['kind'], Changes, deadLetters: Changes, Problem?])[] = [
  [
    'fifo-handler',
    { ...fourDays, ...small, ...delayed, maxReceiveCount: 3 },
    { ...fourDays, ...small },
  ],
  [
    'fifo-handler',
    { MessageRetentionPeriod: 1_800, maxReceiveCount: 10 },
    {},
    ['deletes messages after 1800 s, but 10 receives', 'MessageRetentionPeriod'],
  ],
  [
    'fifo-handler',
    { ...fourDays, maxReceiveCount: 3 },
    { MessageRetentionPeriod: 60 },
    ['deletes dead letters after 60 s', 'MessageRetentionPeriod.*345600'],
  ],
  ['definition', delayed, {}],
  [
    'definition',
    fourDays,
    {},
    ['deletes messages after 345600 s', 'MessageRetentionPeriod.*1209600'],
  ],
  ['definition', { maxReceiveCount: 10 }, {}, ['after 10 receives', 'maxReceiveCount.*1000']],
  ['definition', small, {}, ['up to 262144 bytes', 'MaximumMessageSize.*1048576']],
  ['definition', {}, small, ['up to 262144 bytes', 'MaximumMessageSize.*1048576']],
  [
    'definition',
    {},
    fourDays,
    ['deletes dead letters after 345600 s', 'MessageRetentionPeriod.*1209600'],
  ],
  ['job', delayed, {}, ['delays each message by 900 s', 'DelaySeconds.*0']],
];

export const queueCases = rows.map(([kind, queue, deadLetters, problem]) => ({
  kind,
  name: JSON.stringify({ queue, deadLetters }),
  queue: { ...best, ...queue },
  deadLetters: { ...best, ...deadLetters },
  problem: problem && {
    text: problem[0],
    pattern: new RegExp(problem.join('.*')),
    isAboutDeadLetters: Object.keys(deadLetters).length > 0,
  },
}));

/** Returns the attributes as SQS reports them. */
export function toAttributes(
  { maxReceiveCount, ...numbers }: QueueSettings,
  deadLetterTargetArn?: string,
) {
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount });
  const texts = Object.entries(numbers).map(([name, value]) => [name, String(value)] as const);
  return { ...Object.fromEntries(texts), ...(deadLetterTargetArn && { RedrivePolicy }) };
}
