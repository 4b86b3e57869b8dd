/*
 * Implements `jobs.cancelGroup`. Cancelling the job that holds a group's lock starts the group's next job, so we cancel
 * the waiting list from its end, one job at a time, and the holder last. If we are interrupted, the remaining jobs are
 * the group's first ones, and none of them has lost a predecessor.
 *
 * We read the group's semaphore (semaphores/semaphore.ts) and not the index `group`, because an index can lag.
 */

import type { JobId } from '../../core/ids.ts';
import { parseJobName } from '../../core/stored/job-keys.ts';
import { tables } from '../../core/stored/names.ts';
import { parseHolder } from '../../core/stored/semaphore-keys.ts';
import { toFields } from '../../core/values/fields.ts';
import { type Engine, updateJob } from '../engine/engine.ts';
import { isActive } from '../row/job-row.ts';
import { type Permissions, requireUse } from '../tables/uses.ts';
import { decideCancel } from './decide-cancel.ts';
import { checkReason } from './operator-actions.ts';

/**
 * Cancels the jobs that are in a group now, and returns how many it has cancelled or asked to stop.
 *
 * @param group - the partition key of the group's semaphore
 * @throws Failure `reason-invalid` or `not-in-uses`, before it has changed anything
 */
export async function cancelGroup(
  engine: Engine,
  permissions: Permissions | undefined,
  group: string,
  reason: string | undefined,
): Promise<number> {
  checkReason(reason);
  const ids = await listFromLastToFirst(engine, group);
  for (const id of ids) requireUse(permissions, { kind: 'job', name: parseJobName(id) });
  let cancelled = 0;
  for (const id of ids) {
    const result = await updateJob(engine, id, (job, now) =>
      job?.group === group && isActive(job)
        ? decideCancel(job, { force: false, reason }, now)
        : { result: 'finished' as const },
    );
    if (result === 'changed' || result === 'requested') cancelled += 1;
  }
  return cancelled;
}

/** In descending order, the waiter rows come first, and then the row of the lock. */
async function listFromLastToFirst({ store }: Engine, group: string): Promise<readonly JobId[]> {
  const ids: JobId[] = [];
  for await (const { job, holder } of store.query(tables.jobs, { pk: group, descending: true })) {
    if (job !== undefined) ids.push(toFields(job)['id'] as JobId);
    if (holder !== undefined) ids.push(parseHolder(String(holder)));
  }
  return ids;
}
