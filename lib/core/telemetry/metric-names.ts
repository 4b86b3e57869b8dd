// The metrics that functions write for the alarms and the dashboard.

import { minutes } from '../time.ts';

export const metricsNamespace = 'lanekeeper';

/**
 * A count that the functions of a monitored deployment write to CloudWatch.
 *
 * - `succeeded`, `failed`: jobs that have finished with that status
 * - `retried`: attempts of jobs that have failed or crashed, and are repeated
 * - `faults`: unexpected failures and dead letters, work that keeps failing for 10 minutes, and lost scheduled runs
 * - `blocked`: reports of a blocked group
 * - `ran`: finished runs of `timer`, `cleanup`, `schedules` or `postgres`
 * - `events-late`: events and rows of PostgreSQL's outbox that are late or rejected
 * - `engine-late`: signs that the relay or the timer is behind
 */
export type MetricName =
  | 'succeeded'
  | 'failed'
  | 'retried'
  | 'faults'
  | 'blocked'
  | 'ran'
  | 'events-late'
  | 'engine-late';

/** These have both {@link MetricDimensions}. */
export const metricsByName: readonly MetricName[] = [
  'succeeded',
  'failed',
  'retried',
  'faults',
  'blocked',
  'ran',
];

/** These have only the dimension `construct`. */
export const metricsOfDeployment: readonly MetricName[] = ['events-late', 'engine-late'];

/** The value of `LANEKEEPER_METRICS`. */
export interface MetricDimensions {
  /** The stack and the construct, as in `shop/Lanekeeper`. */
  readonly construct: string;
  /** The job, queue, consumer or built-in function, as in `invoice` or `timer`. */
  readonly name: string;
}

/** A dimension must be ASCII (API reference of CloudWatch, "Dimension"), and a quote would end a dashboard's search. */
export const sanitizeConstructPath = (path: string): string => path.replace(/[^\w./-]/g, '-');

/** From these times on, something needs attention. */
export const thresholds = {
  /** Since the first of the failed attempts of a job or a message. */
  failing: minutes(10),
  /** Without a fault, after which the alarm `Failing` clears. */
  quiet: minutes(45),
  /** Since a job was due. The timer runs every minute, so by then it is behind or has stopped. */
  overdue: minutes(5),
  /** The age of a job behind which its schedule skips a run. */
  overlap: minutes(90),
  /** Of a message in its queue. */
  waitTime: minutes(15),
  /** Of a row in the outbox of PostgreSQL. */
  outboxAge: minutes(5),
} as const;
