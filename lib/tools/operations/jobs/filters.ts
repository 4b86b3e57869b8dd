// The filters that the list of jobs shares with the actions on many jobs. The console's page runs this file too.

import type { Instant } from '../../../core/time.ts';

/**
 * `active` means queued or running. `retrying` means that the last attempt failed, and that the job has not finished.
 */
export const statusFilters = [
  'queued',
  'running',
  'active',
  'waiting',
  'retrying',
  'succeeded',
  'failed',
  'cancelled',
  'superseded',
] as const;

export type StatusFilter = (typeof statusFilters)[number];

/** With `waiting`, a retry of many jobs takes only those that wait for their next attempt. */
export const retriedStatuses = ['failed', 'retrying', 'waiting'] as const;

/** A job must match all the filters that are set. */
export interface JobFilters<Time = Instant> {
  /** @default all jobs of the project */
  readonly name?: string | undefined;
  readonly status?: StatusFilter | undefined;
  /**
   * An error's name, such as `http-503` or `TypeError`, or its id, such as `TypeError.56f223`. The id is more specific.
   * It ends in a hash, which can tell apart errors with different messages, or from requests to different servers.
   */
  readonly error?: string | undefined;
  /**
   * Selects the jobs that failed, or began to fail, at or after this time. For a job without an error, the time of its
   * last change counts instead.
   */
  readonly since?: Time | undefined;
  /** Like `since`, but selects the jobs before this time. */
  readonly until?: Time | undefined;
  /** The key of a group, such as a customer's id. */
  readonly group?: string | undefined;
  readonly tenant?: string | undefined;
}

/** Whether more than a name is given. An action on many jobs requires that, because a key may have been forgotten. */
export function hasFilter(filters: JobFilters<unknown>): boolean {
  const { status, error, since, until, group, tenant } = filters;
  return [status, error, since, until, group, tenant].some((value) => value !== undefined);
}
