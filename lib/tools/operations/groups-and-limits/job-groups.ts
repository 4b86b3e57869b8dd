/*
 * Reads groups of jobs for the console and the command line, and summarizes why each group isn't moving.
 *
 * Each group, and each concurrency limit, is stored in DynamoDB as a *semaphore*. A group's semaphore has a lock that
 * one job holds, and a list of the jobs that wait for the lock. We read only its *front*, which is the holder and the
 * first waiting jobs.
 */

import type { Store } from '../../../core/ports/store.ts';
import { isGroupSemaphore } from '../../../core/stored/semaphore-keys.ts';
import type { Instant } from '../../../core/time.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { findAwaitedEvent } from '../events.ts';
import type { DueItem } from '../indexes.ts';
import { findGroup, nameFailure } from '../jobs/phrases.ts';
import { readRows } from '../jobs/rows.ts';
import {
  describeSemaphoreFront,
  readSemaphoreFront,
  type SemaphoreFront,
} from '../jobs/semaphore-front.ts';
import { blocksGroup, describeState } from '../jobs/state.ts';
import type { GroupOrLimitName, JobGroupView } from '../jobs/views.ts';

interface GroupFront extends SemaphoreFront, GroupOrLimitName {}

/** Lists the keys of the semaphores that these jobs wait for, without duplicates, and with the longest wait first. */
export function listSemaphoreKeys(items: readonly DueItem[]): readonly string[] {
  return [
    ...new Set(
      items.toSorted((a, b) => a.dueAt - b.dueAt).flatMap(({ semaphoreKey }) => semaphoreKey ?? []),
    ),
  ];
}

/**
 * Reads the fronts of up to `maxGroups` groups. First come the groups of the `blocked` jobs, which have failed and
 * block their group. Then come the other groups, from `semaphoreKeys`. `isCutOff` says whether any group was left out.
 */
export async function readGroupFronts(
  store: Store,
  {
    blocked,
    semaphoreKeys,
  }: { readonly blocked: readonly DueItem[]; readonly semaphoreKeys: readonly string[] },
  maxGroups: number,
): Promise<{ readonly fronts: readonly GroupFront[]; readonly isCutOff: boolean }> {
  const otherGroupKeys = semaphoreKeys.filter(isGroupSemaphore);
  // We reserve up to half of `maxGroups` for the other groups, so that many blocked groups can't crowd them out. Only
  // by reading such a group can we find out whether it is stuck too.
  const maxBlocked = Math.max(Math.ceil(maxGroups / 2), maxGroups - otherGroupKeys.length);
  const { jobs, unreadable } = await readRows(
    store,
    blocked.slice(0, maxBlocked).map(({ id }) => id),
  );
  const groupKeys = [
    ...new Set([...jobs.flatMap(({ groupLock }) => groupLock?.pk ?? []), ...otherGroupKeys]),
  ];
  const fronts = await Promise.all(
    groupKeys.slice(0, maxGroups).map(async (semaphoreKey) => {
      const front = await readSemaphoreFront(store, semaphoreKey, { holders: 1, waiting: 10 });
      // We need the group's key, such as a customer's id, but the semaphore's key contains only a hash of it. So we
      // take the group's key from one of the group's jobs.
      const member = front.holders.jobs[0] ?? front.waiting.value[0];
      const group = member && findGroup(member);
      return group ? [{ ...front, ...group }] : [];
    }),
  );
  const isCutOff =
    groupKeys.length > maxGroups || blocked.length > maxBlocked || unreadable.length > 0;
  return { fronts: fronts.flat(), isCutOff };
}

export function describeJobGroup(front: GroupFront, now: Instant): JobGroupView {
  const { name, key, holders } = front;
  const [holder] = holders.jobs;
  const withoutHolder =
    front.waiting.value.length > 0 ? 'The next job is about to start' : 'No unfinished job';
  return {
    name,
    key,
    ...describeSemaphoreFront(front, now),
    cause: holder ? nameCause(holder, now) : withoutHolder,
    since: holder && findGroupLockTime(holder),
    isBlocked: holder !== undefined && blocksGroup(holder),
  };
}

/** Returns when a job got its group's lock. A job that didn't have to wait got the lock when it was submitted. */
export function findGroupLockTime({ groupWait, submittedAt }: JobRow): Instant {
  const waitEndedAt = groupWait?.[1];
  return waitEndedAt ?? submittedAt;
}

function nameCause(holder: JobRow, now: Instant): string {
  // A finished job keeps the lock until its event has been published.
  if (findAwaitedEvent(holder)) return 'Waiting until an event is published';
  return blocksGroup(holder)
    ? `Blocked by ${nameFailure(holder)}`
    : describeState(holder, now).label;
}
