/*
 * The interface through which the jobs client and `writes` reach the code for dynamic schedules. That code needs the
 * cron library, so instead of importing it, we take it from the job's setting `dynamicSchedules`.
 */

import type { Cursor } from '../../core/cursor.ts';
import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { StoreWrite } from '../../core/ports/store.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import type { ScheduleFilter, ScheduleView } from '../definition/schedules-api.ts';
import type { Engine } from '../engine/engine.ts';
import type { ScheduleRequest } from '../job.ts';
import type { CheckedWrite } from '../tables/checked-write.ts';

export type SchedulePorts = Pick<Backend, 'store' | 'clock' | 'random'>;

export interface ScheduleManager {
  save(
    engine: Engine,
    job: JobDefinition,
    request: ScheduleRequest<unknown>,
  ): Promise<ScheduleView>;
  get(engine: Engine, jobName: string, key: string): Promise<ScheduleView | undefined>;
  list(engine: Engine, job: JobDefinition, filter: ScheduleFilter): Cursor<ScheduleView>;
  remove(engine: Engine, jobName: string, key: string): Promise<void>;
  /** These two build a write that doesn't require an unchanged row, for a transaction that has a fence of its own. */
  prepareSave(
    ports: SchedulePorts,
    job: JobDefinition,
    request: ScheduleRequest<unknown>,
  ): Promise<CheckedWrite>;
  prepareRemoval(ports: SchedulePorts, jobName: string, key: string): StoreWrite;
}

/** @throws Failure `schedule-invalid` */
export function getScheduleManager({ name, dynamicSchedules }: JobDefinition): ScheduleManager {
  if (dynamicSchedules !== undefined) return dynamicSchedules['~manager'] as ScheduleManager;
  throw fatal(
    'schedule-invalid',
    `job "${name}" doesn't allow dynamic schedules. Give it the setting dynamicSchedules: allowSchedules({ overlap })`,
  );
}
