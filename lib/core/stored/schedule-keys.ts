// The keys of cron schedules and of the jobs that they submit. They must never change (see names.ts).

import { formatIsoTime, type Instant, parseIsoTime } from '../time.ts';
import type { Fields } from '../values/fields.ts';
import { createJobId, type RowKey } from './job-keys.ts';

/**
 * Returns a schedule's id, which is the sort key of a static schedule's row. With `overlap: 'queue'`, the id is also the
 * group key of a job that has no group of its own, so a run with another id would not wait for the earlier runs.
 */
export const formatScheduleId = (jobName: string, scheduleName: string): string =>
  `${jobName}/${scheduleName}`;

/** The partition of the table `messages` that has the rows of all static schedules. */
export const schedulePartition = 'schedules';

/**
 * Returns the key of a static schedule's row. Without its row, a schedule would start again from now, and skip the runs
 * that are due.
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

/** Returns the time in a key of the form that {@link formatJobKey} gives, and `undefined` for any other key. */
export function parseRunTime(jobKey: string): Instant | undefined {
  const [, text = ''] = /^(?:@.+|[A-Za-z0-9-]{1,63})\/([^/]{24})$/s.exec(jobKey) ?? [];
  const time = parseIsoTime(text);
  return time !== undefined && formatIsoTime(time) === text ? time : undefined;
}

/** Returns the name of the dynamic schedule with this key. No static schedule's name can begin with `@`. */
export const formatDynamicName = (key: string): string => `@${key}`;

export const isDynamicName = (scheduleName: string): boolean => scheduleName.startsWith('@');

/**
 * Returns the *collection name* of a job, which stands for all its dynamic schedules wherever the job's own name stands
 * for its jobs: in the index `list`, in name rows and in bookmarks. No job's name can begin with `@`.
 */
export const formatCollectionName = (jobName: string): string => `@${jobName}`;

/** Returns the job's name in a collection name, and `undefined` for any other name. */
export const parseCollectionName = (name: string): string | undefined =>
  name.startsWith('@') ? name.slice(1) : undefined;

/**
 * Returns how the `incarnation` of a job's dynamic schedules begins. That attribute is the sort key of the index
 * `tenant`, so a query finds a tenant's schedules by this prefix, without reading the entries of the tenant's jobs.
 */
export const formatIncarnationPrefix = (jobName: string): string =>
  `${formatCollectionName(jobName)}#`;

/** Returns the id of a dynamic schedule's row, which has the form of a job's id. */
export const createScheduleRowId = (jobName: string, key: string): string =>
  createJobId(jobName, key);

/** Returns the key of a dynamic schedule's row in the table `jobs`. An IAM policy passes a pattern in place of the id. */
export const dynamicRowKey = (rowId: string): RowKey => ({
  pk: `schedule#${rowId}`,
  sk: 'schedule',
});

/** Whether a row, a key or an index entry of the table `jobs` is a dynamic schedule's. */
export const isDynamicScheduleRow = (row: Fields): boolean => row['sk'] === 'schedule';

/** Takes the id from the `pk` of a dynamic schedule's row, or of its entry in an index. */
export const parseScheduleRowId = (row: Fields): string =>
  String(row['pk']).replace(/^schedule#/, '');
