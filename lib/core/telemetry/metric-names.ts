/*
 * The CloudWatch metrics that lanekeeper's functions write for the alarms and the dashboard, and the time limits that
 * the alarms and the command line use to decide that something needs attention.
 */

import { minutes } from '../time.ts';

export const metricsNamespace = 'lanekeeper';

/**
 * The name of a CloudWatch metric that your functions write when monitoring is on. Each metric is a count:
 *
 * - `succeeded` and `failed` count the jobs that have finished with that status.
 * - `retried` counts the attempts of jobs that have failed or crashed, and will be repeated.
 * - `faults` counts the problems that fire the `Failing` alarm. These include unexpected job failures and dead letters,
 *   work that has kept failing for 10 minutes, and scheduled runs that were lost.
 * - `blocked` counts the reports that a group is blocked behind a failed job or message.
 * - `ran` counts the finished runs of the built-in functions `timer`, `cleanup`, `schedules` and `postgres`.
 * - `events-late` counts the reports that a job's event was rejected or is late, or that a row in the PostgreSQL outbox
 *   is late.
 * - `engine-late` counts the signs that lanekeeper's built-in functions are behind, such as the relay, which publishes
 *   events, or the timer, which wakes waiting jobs. It also counts the reports of unfinished jobs and dynamic schedules
 *   whose job isn't deployed.
 */
export type MetricName =
  'succeeded' | 'failed' | 'retried' | 'faults' | 'blocked' | 'ran' | 'events-late' | 'engine-late';

/** The metrics that are counted separately for each name. They have the dimensions `construct` and `name`. */
export const metricsByName: readonly MetricName[] = [
  'succeeded',
  'failed',
  'retried',
  'faults',
  'blocked',
  'ran',
];

/** The metrics that are counted for the whole deployment. They have only the dimension `construct`. */
export const metricsOfDeployment: readonly MetricName[] = ['events-late', 'engine-late'];

/** The dimensions of a function's metrics. It gets them as JSON in the environment variable `LANEKEEPER_METRICS`. */
export interface MetricDimensions {
  /** The stack and the construct, as in `shop/Lanekeeper`. */
  readonly construct: string;
  /** The job, queue, consumer or built-in function, as in `invoice` or `timer`. */
  readonly name: string;
}

/**
 * Replaces unusual characters in a construct's path with hyphens. A dimension must be ASCII (CloudWatch API reference,
 * "Dimension"), and a quotation mark would break the search expressions of the dashboard.
 */
export const sanitizeConstructPath = (path: string): string => path.replace(/[^\w./-]/g, '-');

/** The time limits of the alarms, and of the warnings in the command line and the console. */
export const thresholds = {
  /** A job or a message counts as a fault once this much time has passed since its attempts began to fail. */
  failing: minutes(10),
  /** The `Failing` alarm clears after this much time without a fault. */
  quiet: minutes(45),
  /**
   * The timer counts as late once a job has been due for this long. It runs every minute, so by then it is behind or
   * has stopped.
   */
  overdue: minutes(5),
  /**
   * A schedule can skip a run because its previous job hasn't finished. That is normal, and counts as a fault only once
   * the previous job is this old.
   */
  overlap: minutes(90),
  /** A message counts as late once it has waited in its queue for this long. */
  waitTime: minutes(15),
  /** A message in the PostgreSQL outbox counts as late once it has waited this long to be sent. */
  outboxAge: minutes(5),
} as const;
