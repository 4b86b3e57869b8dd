import type { Job } from '../../jobs/job.ts';
import { scheduleHandler } from '../../jobs/schedules/schedule-handler.ts';
import { onAws } from '../on-aws.ts';

/**
 * Creates the handler that starts scheduled jobs. A generated entry file calls it with the jobs that have `schedules`
 * or `dynamicSchedules`.
 */
export function createSchedulesHandler(jobs: readonly Job[]): ReturnType<typeof scheduleHandler> {
  return scheduleHandler(onAws(), { jobs });
}
