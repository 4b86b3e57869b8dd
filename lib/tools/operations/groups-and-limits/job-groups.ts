/*
 * Lists the groups of jobs that are held up, and summarizes why each group isn't moving.
 *
 * Each group, and each concurrency limit, is stored in DynamoDB as a *semaphore*. A group's semaphore has a lock that
 * one job holds, and a list of the jobs that wait for the lock. We read only its *front*, which is the holder and the
 * first waiting jobs.
 */

import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import { parseJobName } from '../../../core/stored/job-keys.ts';
import { formatSemaphoreKey, isGroupSemaphore } from '../../../core/stored/semaphore-keys.ts';
import type { Instant } from '../../../core/time.ts';
import { readJobOrThrow } from '../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import type { Catalog } from '../../../plan/catalog.ts';
import { listGroupNames, narrowCatalog } from '../catalog.ts';
import { findAwaitedEvent } from '../events.ts';
import { needsWorker, readPausedQueues } from '../jobs/pauses.ts';
import { findGroup, nameFailure } from '../jobs/phrases.ts';
import {
  describeSemaphoreFront,
  readSemaphoreFront,
  type SemaphoreFront,
} from '../jobs/semaphore-front.ts';
import { blocksGroup, describeState } from '../jobs/state.ts';
import type { GroupOrLimitName, JobGroupView } from '../jobs/views.ts';
import type { Page } from '../page.ts';
import type { Source } from '../source.ts';
import { refuseName } from '../unknown-name.ts';
import { readSections, type Section } from './paging.ts';

interface GroupFront extends SemaphoreFront, GroupOrLimitName {}

interface GroupsQuery {
  /** A job, a queue of jobs, or a group name that several jobs share. */
  readonly name?: string | undefined;
  readonly key?: string | undefined;
  readonly status?: 'blocked' | 'waiting' | undefined;
  /** The name or the id of the first job's error. */
  readonly error?: string | undefined;
  readonly after?: string | undefined;
}

/**
 * Lists the groups that a failed job blocks, and then the other groups in which a job waits behind another. A query
 * with a key also finds a group that has only one unfinished job.
 */
export async function readGroups(
  source: Source,
  query: GroupsQuery = {},
): Promise<Page<JobGroupView>> {
  const { store, clock } = source.backend;
  const page = await findFronts(store, selectJobs(source.catalog, query.name), query);
  const paused = await readPausedQueues(source, page.items.map(findNextToRun));
  const items = page.items.map((front) =>
    describeJobGroup(front, clock.now(), paused.get(findNextToRun(front)?.name)),
  );
  return { ...page, items };
}

/** Returns the part of the catalog that has the jobs with groups to which `name` refers. */
function selectJobs(catalog: Catalog, name: string | undefined): Catalog {
  const named = narrowCatalog(catalog, name);
  const jobs = catalog.jobs.filter(
    (job) => job.group !== undefined && (job.group === name || named.jobs.includes(job)),
  );
  if (name !== undefined && jobs.length + named.jobs.length + named.queues.length === 0)
    throw refuseName('group', name, listGroupNames(catalog));
  return { jobs, queues: [] };
}

async function findFronts(
  store: Store,
  catalog: Catalog,
  { name, key, status, error, after }: GroupsQuery,
): Promise<Page<GroupFront>> {
  const names = catalog.jobs.map((job) => job.name);
  const isWanted = (job: string) => name === undefined || names.includes(job);
  const read = (semaphoreKey: string, wanted = status) =>
    readFront(store, semaphoreKey, (first) => {
      const isBlocked = first !== undefined && blocksGroup(first) && isWanted(first.name);
      const hasError =
        !error || (first?.error && [first.error.id, nameFailure(first)].includes(error));
      return Boolean(hasError) && (wanted === undefined || isBlocked === (wanted === 'blocked'));
    });
  if (key !== undefined || names.length === 0) {
    const fronts = await Promise.all(
      listGroupNames(catalog).map((group) => read(formatSemaphoreKey('group', group, key))),
    );
    return { items: fronts.flatMap((front) => front ?? []), next: undefined, incomplete: [] };
  }

  const blockedKeys = new Set<string>();
  const blocked: Section<GroupFront> = {
    partitions: status === 'waiting' ? [] : ['blocked'],
    select: ({ id }) => (isWanted(parseJobName(id)) ? id : undefined),
    async read(id) {
      const lock = (await readJobOrThrow(store, id as JobId))?.groupLock;
      if (lock === undefined) return undefined;
      blockedKeys.add(lock.pk);
      return read(lock.pk);
    },
  };
  const waiting: Section<GroupFront> = {
    partitions: status === 'blocked' ? [] : names.map((each) => `behind#${each}` as const),
    select: ({ semaphoreKey: pk }) =>
      isGroupSemaphore(pk) && !blockedKeys.has(pk) ? pk : undefined,
    read: (semaphoreKey) => read(semaphoreKey, 'waiting'),
  };
  return readSections(
    store,
    [blocked, waiting],
    after,
    error !== undefined || status === 'waiting',
  );
}

/** Returns `undefined` if the group has no unfinished job, or if `matches` refuses the holder of its lock. */
async function readFront(
  store: Store,
  semaphoreKey: string,
  matches: (holder: JobRow | undefined) => boolean,
): Promise<GroupFront | undefined> {
  const front = await readSemaphoreFront(store, semaphoreKey, { holders: 1, waiting: 10 });
  const [holder] = front.holders.jobs;
  // We need the group's key, such as a customer's id, but the semaphore's key contains only a hash of it. So we take
  // the group's key from one of the group's jobs.
  const member = holder ?? front.waiting.value[0];
  const group = member && findGroup(member);
  return group && matches(holder) ? { ...front, ...group } : undefined;
}

/** Returns the job of a group that a worker would start next, unless the group waits for something else. */
export function findNextToRun({ holders, waiting }: SemaphoreFront): JobRow | undefined {
  const [holder] = holders.jobs;
  if (holder === undefined || holder.status === 'running') return waiting.value[0];
  return needsWorker(holder) ? holder : undefined;
}

/** @param pausedQueue - the name of the queue of the job that would run next, if that queue is paused */
export function describeJobGroup(
  front: GroupFront,
  now: Instant,
  pausedQueue: string | undefined,
): JobGroupView {
  const { name, key, holders } = front;
  const [holder] = holders.jobs;
  return {
    name,
    key,
    ...describeSemaphoreFront(
      front,
      now,
      ({ name }) => name === findNextToRun(front)?.name && pausedQueue !== undefined,
    ),
    cause: pausedQueue ? `The queue ${pausedQueue} is paused` : nameCause(front, now),
    since: holder && findGroupLockTime(holder),
    isBlocked: holder !== undefined && blocksGroup(holder),
  };
}

/** Returns when a job got its group's lock. A job that didn't have to wait got the lock when it was submitted. */
export function findGroupLockTime({ groupWait, submittedAt }: JobRow): Instant {
  const waitEndedAt = groupWait?.[1];
  return waitEndedAt ?? submittedAt;
}

function nameCause({ holders, waiting }: SemaphoreFront, now: Instant): string {
  const [holder] = holders.jobs;
  if (holder === undefined)
    return waiting.value.length > 0 ? 'The next job is about to start' : 'No unfinished job';
  // A finished job keeps the lock until its event has been published.
  if (findAwaitedEvent(holder)) return 'Waiting until an event is published';
  return blocksGroup(holder)
    ? `Blocked by ${nameFailure(holder)}`
    : describeState(holder, now).label;
}
