// Builds the IAM statements of the built-in function `schedules`, which submits the runs of static and dynamic schedules.

import { settingFailure } from '../../core/failures/failure.ts';
import { dueIndex, tables, targets } from '../../core/stored/names.ts';
import { schedulePartition } from '../../core/stored/schedule-keys.ts';
import type { JobDescription } from '../config/project.ts';
import {
  allowTenantReads,
  describeExcess,
  listJobQueueTargets,
  listJobRows,
  listObjectPatterns,
  listScheduleRows,
  listSemaphoreRows,
  pickDynamicJobs,
} from './job-access.ts';
import { pollActions } from './queue-access.ts';
import {
  allowIndexes,
  allowNamed,
  allowObjects,
  allowSends,
  allowTable,
  type Statement,
} from './statements.ts';

/**
 * @param jobs - the jobs that have `schedules` or `dynamicSchedules`
 * @throws Failure `setting-invalid` if the keys don't fit into one IAM policy
 */
export function allowScheduledRuns(jobs: readonly JobDescription[]): Statement[] {
  // One transaction submits a run, advances its dynamic schedule, and may write to the rows of the job's group or limit.
  const rows = [
    ...listJobRows(jobs),
    ...listScheduleRows(jobs),
    ...listSemaphoreRows('group', jobs),
    ...listSemaphoreRows('limit', jobs),
  ];
  checkPolicySize(rows, jobs);
  const hasStaticSchedules = jobs.some(({ hasSchedules }) => hasSchedules);
  return [
    allowTable(tables.jobs, ['read', 'put', 'update', 'check'], rows),
    allowTenantReads(),
    ...(hasStaticSchedules
      ? [allowTable(tables.messages, ['read', 'update'], [schedulePartition])]
      : []),
    ...allowObjects(listObjectPatterns('inputs', jobs), ['read', 'put']),
    ...allowSends(listJobQueueTargets(jobs)),
    ...allowDueSchedules(pickDynamicJobs(jobs)),
  ];
}

function checkPolicySize(rows: readonly string[], jobs: readonly JobDescription[]): void {
  const excess = describeExcess(rows);
  if (excess === undefined) return;
  throw settingFailure(
    `${jobs.length} jobs have "schedules" or "dynamicSchedules", which is too many for the IAM policy of the function that submits them (${excess}). Schedule fewer jobs, and let a scheduled job submit the others`,
  );
}

/** Allows finding the dynamic schedules that are due, and passing them through the function's own queue. */
function allowDueSchedules(jobs: readonly JobDescription[]): Statement[] {
  if (jobs.length === 0) return [];
  const dueKeys = jobs.map(({ name }) => `schedule#${name}#?`);
  return [
    allowIndexes(tables.jobs, [dueIndex], dueKeys),
    ...allowNamed([...pollActions, 'sqs:SendMessage'], 'queue', [targets.dueSchedules]),
  ];
}
