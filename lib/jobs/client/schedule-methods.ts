// The methods of the `jobs` client for dynamic schedules.

import { checkNoMoreArguments } from '../../core/setting-names.ts';
import { getDefinition } from '../definition/job-definition.ts';
import type { ScheduleFilter } from '../definition/schedules-api.ts';
import type { Job, ScheduleRequest } from '../job.ts';
import { getScheduleManager } from '../submit/schedule-manager.ts';
import type { ClientContext } from './client-context.ts';
import { requireNoTransaction } from './open-transaction.ts';

const transactionAdvice =
  'Use postgres.submit to start a job that reads your row and then changes the schedule';

export function createScheduleMethods({ getEngine }: ClientContext) {
  const getManager = (job: Job) => getScheduleManager(getDefinition(job));
  return {
    async schedule(job: Job, request: ScheduleRequest<unknown>, ...rest: unknown[]) {
      checkNoMoreArguments('jobs.schedule', rest);
      requireNoTransaction('jobs.schedule', transactionAdvice);
      return getManager(job).save(getEngine(job), getDefinition(job), request);
    },
    getSchedule: async (job: Job, key: string) =>
      getManager(job).get(getEngine(job), job.name, key),
    listSchedules: (job: Job, filter: ScheduleFilter = {}) =>
      getManager(job).list(getEngine(job), getDefinition(job), filter),
    async unschedule(job: Job, key: string) {
      requireNoTransaction('jobs.unschedule', transactionAdvice);
      return getManager(job).remove(getEngine(job), job.name, key);
    },
  };
}
