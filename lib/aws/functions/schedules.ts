import type { Job } from '../../jobs/job.ts';
import { scheduleHandler } from '../../jobs/schedules/schedule-handler.ts';
import { onAws } from '../on-aws.ts';

/** The generated entry of the function for schedules calls this with the jobs that have any. */
export function createSchedulesHandler(jobs: readonly Job[]): ReturnType<typeof scheduleHandler> {
  return scheduleHandler(onAws(), { jobs });
}
