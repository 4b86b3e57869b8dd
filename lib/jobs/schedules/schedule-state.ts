/*
 * Reads a static or a dynamic schedule from where it is stored. The result has the same form for both, so that
 * submit-scheduled-runs.ts need not know which kind it is working on.
 */

import type { Store, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { tables } from '../../core/stored/names.ts';
import {
  dynamicRowKey,
  formatDynamicName,
  formatScheduleId,
  scheduleRowKey,
} from '../../core/stored/schedule-keys.ts';
import type { Instant } from '../../core/time.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import type { DynamicSchedules } from '../definition/schedule-settings.ts';
import { findNextRunTime } from './cron.ts';
import { findPosition, isUnchanged, type ReplacedTimes, readDynamicRow } from './dynamic-row.ts';
import type { Schedule } from './schedule.ts';
import { parseScheduleRow, type ScheduleRow } from './schedule-rows.ts';

export type ScheduleChange = Pick<StoreWrite & { readonly kind: 'update' }, 'set' | 'add'>;

/** A schedule with its progress, as it was read. */
export interface ScheduleState {
  readonly schedule: Schedule;
  readonly row: ScheduleRow | undefined;
  /** When the index `due` says that the next run is. Only a dynamic schedule is in that index. */
  readonly dueAt?: Instant;
  /** If it is set, `schedule` has the times that a save has replaced at this moment, and some of their runs are overdue. */
  readonly replacedAt?: Instant | undefined;
  /** Builds an update of the row, which is refused if the row is no longer as it was read. */
  buildUpdate(change: ScheduleChange, nextRunTime: Instant): StoreWrite;
}

export async function readStaticState(store: Store, schedule: Schedule): Promise<ScheduleState> {
  const target = { table: tables.messages, key: scheduleRowKey(schedule.job.name, schedule.name) };
  const row = parseScheduleRow(await store.read(target.table, target.key));
  const when = [isAtPosition(row?.handledUntil)];
  return {
    schedule,
    row,
    buildUpdate: (change) => ({ ...target, when, kind: 'update', ...change }),
  };
}

/** Returns `undefined` if the schedule has been removed. The job must have `dynamicSchedules`. */
export async function readDynamicState(
  store: Store,
  job: JobDefinition,
  rowId: string,
): Promise<ScheduleState | undefined> {
  const saved = await readDynamicRow(store, rowId);
  if (saved === undefined) return undefined;
  const { catchUp, overlap } = job.dynamicSchedules as DynamicSchedules;
  const replaced = saved.replaced?.find((times) => hasOverdueRun(times, saved.handledUntil));
  const times = replaced ?? saved;
  const { cron, timeZone } = times;
  const name = formatDynamicName(saved.key);
  const id = formatScheduleId(job.name, name);
  return {
    schedule: { id, name, job, cron, timeZone, input: JSON.parse(saved.input), catchUp, overlap },
    row: { ...saved, cron, timeZone, handledUntil: findPosition(times, saved.handledUntil) },
    dueAt: saved.dueAt,
    replacedAt: replaced?.replacedAt,
    buildUpdate: (change, nextRunTime) => ({
      table: tables.jobs,
      key: dynamicRowKey(rowId),
      when: [isUnchanged(saved), isAtPosition(saved.handledUntil)],
      kind: 'update',
      ...change,
      set: { ...change.set, dueAt: nextRunTime },
      // With the flag `needsRelay` from the last save, each run would invoke the relay.
      remove: replaced ? ['needsRelay'] : ['needsRelay', 'replaced'],
    }),
  };
}

export function hasOverdueRun(times: ReplacedTimes, handledUntil: Instant | undefined): boolean {
  return findNextRunTime(times, findPosition(times, handledUntil)) <= times.replacedAt;
}

/** Without this condition, a delayed write could move the schedule back, pass over runs, or count them twice. */
function isAtPosition(handledUntil: Instant | undefined): StoreCondition {
  const common = { field: 'handledUntil', guard: 'schedule-position' };
  return handledUntil === undefined
    ? { ...common, kind: 'absent' }
    : { ...common, kind: 'equals', value: handledUntil };
}
