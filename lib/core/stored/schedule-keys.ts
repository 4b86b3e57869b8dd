// The keys of cron schedules and of the jobs that they submit. They must never change (see names.ts).

import { formatIsoTime, type Instant } from '../time.ts';
import type { RowKey } from './job-keys.ts';

/**
 * Returns a schedule's id, which is the sort key of its row. With `overlap: 'queue'`, the id is also the group key of a
 * job that has no group of its own, so a run with another id would not wait for the earlier runs.
 */
export const formatScheduleId = (jobName: string, scheduleName: string): string =>
  `${jobName}/${scheduleName}`;

/** The partition of the table `messages` that has the rows of all schedules. */
export const schedulePartition = 'schedules';

/**
 * Returns the key of a schedule's row. Without its row, a schedule would start again from now, and skip the runs that
 * are due.
 */
export function scheduleRowKey(jobName: string, scheduleName: string): RowKey {
  return { pk: schedulePartition, sk: formatScheduleId(jobName, scheduleName) };
}

/**
 * Returns the job key of one run of a schedule. With another key, a run could be submitted twice, and the schedule
 * would not notice that its last run is still open.
 */
export const formatJobKey = ({ name }: { readonly name: string }, runTime: Instant): string =>
  `${name}/${formatIsoTime(runTime)}`;
