// The metrics that functions write, and that alarms and the dashboard read.

import { type Duration, milliseconds, minutes } from './time.ts';

export const metricsNamespace = 'lanekeeper';

/** The dimensions of a metric. Its total has only `construct`. */
export interface MetricDimensions {
  /** The stack and the construct, as in `shop/Lanekeeper`. */
  readonly construct: string;
  /** The job, consumer, target or built-in function, as in `commands-export` or `relay`. */
  readonly source: string;
}

/**
 * The metrics that cause each symptom. A symptom has an alarm and a metric of the same name, which adds up its causes,
 * because CloudWatch charges for each metric in an alarm.
 */
export const symptoms = {
  MessagesWait: ['queue-waiting', 'queue-backlog', 'queue-without-workers'],
  DeadLetters: ['queue-dead-letters', 'message-dead-lettered'],
  FunctionsFail: ['function-errors', 'function-throttled', 'function-near-timeout'],
  WritesAreRefused: ['write-refused'],
  JobsNeedAttention: [
    'group-blocked',
    'jobs-overdue',
    'job-stuck',
    'line-repaired',
    'command-ignored',
    'row-malformed',
    'sweep-failed',
    'many-orphans',
  ],
  EventsAreLate: ['event-late', 'event-rejected'],
  RelayMissesWork: ['relay-missed'],
  TimerLeavesWork: ['timer-failed', 'ticks-skipped'],
} as const;

export type Symptom = keyof typeof symptoms;

export type Cause = (typeof symptoms)[Symptom][number];

export function findSymptom(metric: string): string | undefined {
  return Object.entries<readonly string[]>(symptoms).find(([, causes]) =>
    causes.includes(metric),
  )?.[0];
}

/** An alarm fires when a value reaches these. */
export const thresholds = {
  /** Of a message in its queue. */
  waitTime: minutes(15),
  /** Half of SQS's limit (developer guide, "Avoid large message backlogs with the same message group ID"). */
  backlog: 60_000,
  /** Of a row in the outbox of PostgreSQL. */
  outboxAge: minutes(5),
  shareOfTimeout: 0.9,
  /** In one run of the sweeper. */
  orphans: 100,
} as const;

/** The age of a message includes the time that it has been running, so work that may run long gets that time on top. */
export function getMaxMessageAge(runTime: Duration): Duration {
  const { waitTime } = thresholds;
  return runTime >= waitTime ? milliseconds(waitTime + runTime) : waitTime;
}
