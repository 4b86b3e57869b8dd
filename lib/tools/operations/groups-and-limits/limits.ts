/*
 * Lists which jobs run and wait under each concurrency or rate limit, for the web console.
 *
 * A limit may apply separately to each *limit key*, such as a customer's id. For each limit key, DynamoDB has a
 * *semaphore*: a number of slots, each held by one job, and a list of the jobs that wait for a slot. A limit without
 * keys has a single semaphore, whose limit key is the empty string.
 */

import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import {
  formatSemaphoreKey,
  getSemaphoreName,
  isLimitSemaphore,
} from '../../../core/stored/semaphore-keys.ts';
import type { Instant } from '../../../core/time.ts';
import { readJobOrThrow } from '../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import type { CatalogLimit } from '../../../plan/catalog.ts';
import { listLimits } from '../catalog.ts';
import { namePause, needsWorker, readPausedQueues } from '../jobs/pauses.ts';
import {
  describeSemaphoreFront,
  readSemaphoreFront,
  type SemaphoreFront,
} from '../jobs/semaphore-front.ts';
import type { LimitKeyView } from '../jobs/views.ts';
import type { Page } from '../page.ts';
import type { Source } from '../source.ts';
import { say, type Text } from '../text.ts';
import { refuseName } from '../unknown-name.ts';
import { readSections, type Section } from './paging.ts';

interface LimitsQuery {
  readonly name?: string | undefined;
  readonly key?: string | undefined;
  readonly after?: string | undefined;
}

interface LimitFront extends SemaphoreFront {
  readonly limit: CatalogLimit;
  readonly key: string;
}

/** How many holders of slots and waiting jobs we read of each semaphore. */
const sizes = { list: { holders: 1, waiting: 10 }, single: { holders: 25, waiting: 50 } } as const;

/**
 * Lists the limits without keys, and then the limit keys for which jobs wait. We can't list any other limit key, so it
 * appears only if the query names it. If the query selects a single semaphore, we list more of its jobs.
 */
export async function readLimits(
  source: Source,
  { name, key, after }: LimitsQuery = {},
): Promise<Page<LimitKeyView>> {
  const { store, clock } = source.backend;
  const all = listLimits(source.catalog);
  const limits = all.filter((limit) => (name ?? limit.name) === limit.name);
  if (name !== undefined && limits.length === 0)
    throw refuseName(
      'limit',
      name,
      all.map((limit) => limit.name),
    );
  // For these limits, we know the key without a search.
  const known = after === undefined ? limits.filter(({ hasKey }) => hasKey === Boolean(key)) : [];
  const searched = key ? [] : limits.filter(({ hasKey }) => hasKey);
  const [fronts, page] = await Promise.all([
    Promise.all(
      known.map(async (limit): Promise<LimitFront> => {
        const pk = formatSemaphoreKey('limit', limit.name, key);
        const front = await readSemaphoreFront(store, pk, name ? sizes.single : sizes.list);
        return { ...front, limit, key: key ?? '' };
      }),
    ),
    readSections(store, listSections(source, searched), after),
  ]);
  const found = [...fronts, ...page.items];
  const paused = await readPausedQueues(source, found.flatMap(listUnstartedJobs));
  return { ...page, items: found.map((front) => describeLimitKey(front, clock.now(), paused)) };
}

function listSections(
  { backend: { store }, catalog }: Source,
  limits: readonly CatalogLimit[],
): readonly Section<LimitFront>[] {
  const findLimit = (pk: string) =>
    isLimitSemaphore(pk) ? limits.find(({ name }) => name === getSemaphoreName(pk)) : undefined;
  const jobs = catalog.jobs.filter((job) => limits.some(({ name }) => name === job.limit?.name));
  const withWaitingList: Section<LimitFront> = {
    partitions: jobs.map(({ name }) => `behind#${name}` as const),
    select: ({ semaphoreKey }) => findLimit(semaphoreKey) && semaphoreKey,
    read: (pk) => readFront(store, pk, findLimit(pk)),
  };
  // The next job to start under a rate has a slot, and waits for a time. So its key can have an empty waiting list.
  const seen = new Set<string>();
  const withoutWaitingList: Section<LimitFront> = {
    partitions: jobs.flatMap(({ name, limit }) =>
      limit?.interval ? (`wake#${name}` as const) : [],
    ),
    select: ({ id }) => id,
    async read(id) {
      const job = await readJobOrThrow(store, id as JobId);
      const pk = job?.reason === 'rate' ? job.limit?.pk : undefined;
      if (pk === undefined || seen.has(pk)) return undefined;
      seen.add(pk);
      const front = await readFront(store, pk, findLimit(pk));
      return front?.waiting.value.length === 0 ? front : undefined;
    },
  };
  return [withWaitingList, withoutWaitingList];
}

async function readFront(
  store: Store,
  semaphoreKey: string,
  limit: CatalogLimit | undefined,
): Promise<LimitFront | undefined> {
  const front = await readSemaphoreFront(store, semaphoreKey, sizes.list);
  // The semaphore's key has only a hash of the limit key, so we take the limit key from a job.
  const key = (front.waiting.value[0] ?? front.holders.jobs[0])?.limit?.key;
  return limit && key !== undefined ? { ...front, limit, key } : undefined;
}

const listUnstartedJobs = ({ holders, waiting }: SemaphoreFront): readonly JobRow[] =>
  [...holders.jobs, ...waiting.value].filter(needsWorker);

type PausedQueues = Awaited<ReturnType<typeof readPausedQueues>>;

function describeLimitKey(front: LimitFront, now: Instant, paused: PausedQueues): LimitKeyView {
  const { limit, key, holders, waiting } = front;
  // A job that waits for its start under a rate already has a slot. But to an operator, it is the first job that waits.
  const next = holders.jobs.filter(({ reason }) => reason === 'rate');
  const shown = {
    holders: { ...holders, jobs: holders.jobs.filter((job) => !next.includes(job)) },
    waiting: { ...waiting, value: [...next, ...waiting.value] },
  };
  const used = holders.ids.length - next.length;
  return {
    name: limit.name,
    key,
    limit,
    ...describeSemaphoreFront(shown, now, (job) => paused.has(job.name)),
    used,
    cause: describeWait(front, used, paused),
  };
}

function describeWait(front: LimitFront, used: number, paused: PausedQueues): Text | undefined {
  const { limit, holders, waiting } = front;
  const [queue] = listUnstartedJobs(front).flatMap(({ name }) => paused.get(name) ?? []);
  if (queue !== undefined)
    return say`${namePause(queue)}, so its jobs won't start until you resume it.`;
  if (waiting.value.length === 0 && used === holders.ids.length) return undefined;
  if (used >= limit.concurrency) return say`Jobs wait because all slots are taken.`;
  return limit.interval === undefined
    ? say`A slot is free, so the next job is about to start.`
    : say`Jobs wait because the rate allows no further start yet.`;
}
