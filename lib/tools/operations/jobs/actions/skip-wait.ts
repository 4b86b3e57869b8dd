import { recordField } from '../../../../core/stored/step-keys.ts';
import type { Instant } from '../../../../core/time.ts';
import {
  buildTransition,
  extendChange,
  type Transition,
} from '../../../../jobs/engine/job-writes.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';
import { listRecords } from '../../../../jobs/row/records.ts';
import { wake } from '../../../../jobs/transitions.ts';

/** Whether the job is in a sleep, or waits for a notification. */
export const canSkip = (job: JobRow): boolean => listNextWaits(job).length > 0;

/**
 * Builds the write that wakes a job, and moves the end of its next waits to now. The job's code then sees them end as
 * usual.
 */
export function buildSkip(job: JobRow, now: Instant): Transition {
  const records = listNextWaits(job).map(([name, wait]) => [
    recordField('wait', name),
    { ...wait, until: now },
  ]);
  return buildTransition(
    job,
    extendChange(wake(job, now), { set: Object.fromEntries(records) }),
    now,
  );
}

/**
 * Returns the job's open waits that end soonest. It returns none if the job is held up by something else, such as the
 * delay before a retry, because ending its waits wouldn't let the job continue.
 */
export function listNextWaits(job: JobRow) {
  if (job.reason !== 'time' && job.reason !== 'notification' && job.reason !== 'children')
    return [];
  return listRecords(job, 'wait').filter(
    ([, { until, endedAt }]) => endedAt === undefined && until === job.wakeAt,
  );
}
