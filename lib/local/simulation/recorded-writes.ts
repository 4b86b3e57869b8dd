// Recognizes what a recorded write was for, so that a trace can describe it.

import { evaluateCondition } from '../../core/ports/evaluate-condition.ts';
import type { Row, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { isJobRow } from '../../core/stored/job-keys.ts';
import { isDynamicScheduleRow } from '../../core/stored/schedule-keys.ts';
import { tenantPartition } from '../../core/stored/tenant-keys.ts';
import { type JobRow, parseJobRow } from '../../jobs/row/job-row.ts';

/** Returns `undefined` for any row that is not a job. */
export function toRecordedJob(row: Row | undefined): JobRow | undefined {
  return row !== undefined && isJobRow(row) ? parseJobRow(row) : undefined;
}

/** Whether a row, or the key of a row, is the one that names the newest job of a debounce key. */
export const isDebounceRow = ({ pk, sk }: Row): boolean =>
  /^debounce($|#)/.test(String(sk)) && String(pk).startsWith('job#');

/** Whether a row, or the key of a row, is the one that holds the status of a tenant that is not open. */
export const isTenantRow = ({ pk, sk }: Row): boolean =>
  sk === 'tenant' && String(pk).startsWith(tenantPartition(''));

export const isScheduleSave = (write: StoreWrite): boolean =>
  isDynamicScheduleRow(write.key) && write.kind === 'update' && 'cron' in (write.set ?? {});

export const isScheduleRemoval = (write: StoreWrite): boolean =>
  isDynamicScheduleRow(write.key) && write.kind === 'update' && !!write.remove?.includes('cron');

export const isProgressWrite = (write: StoreWrite): boolean =>
  write.kind === 'update' && 'progress' in (write.set ?? {});

export const isRenewalWrite = (write: StoreWrite): boolean =>
  write.when.some(({ guard }) => guard === 'longer-lease');

export function findFailedConditions(
  conditions: readonly StoreCondition[] = [],
  row?: Row,
): readonly StoreCondition[] {
  return conditions.filter((condition) => !evaluateCondition(condition, row));
}
