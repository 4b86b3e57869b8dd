/*
 * Reads which jobs run and wait under each concurrency or rate limit, for the web console and the command line.
 *
 * A limit may apply separately to each *limit key*, such as a customer's id. For each limit key, DynamoDB has a
 * *semaphore*: a number of slots, each held by one job, and a list of the jobs that wait for a slot. A limit without
 * keys has a single semaphore, whose limit key is the empty string.
 */

import {
  formatSemaphoreKey,
  getSemaphoreName,
  isLimitSemaphore,
} from '../../../core/stored/semaphore-keys.ts';
import type { CatalogLimit } from '../../../plan/catalog.ts';
import { listLimits } from '../catalog.ts';
import { type DueItem, readDue } from '../indexes.ts';
import { describeSemaphoreFront, readSemaphoreFront } from '../jobs/semaphore-front.ts';
import type { LimitKeyView, LimitsQuery, LimitView } from '../jobs/views.ts';
import { joinResults, mapResult, type ReadResult, success, tryRead } from '../read-result.ts';
import type { JobSource } from '../source.ts';
import { listSemaphoreKeys } from './job-groups.ts';

/** How many limit keys to read at most, and how many slot holders and waiting jobs for each key. */
interface ReadSizes {
  readonly keys: number;
  readonly holders: number;
  readonly waiting: number;
}

/** Reads the limits that match the query. If the query selects a single semaphore, we list more of its jobs. */
export function readLimits(
  source: JobSource,
  { name, key }: LimitsQuery = {},
): Promise<readonly LimitView[]> {
  const { backend, catalog } = source;
  const limits = listLimits(catalog).filter(
    (limit) => (name ?? limit.name) === limit.name && (!key || limit.hasKey),
  );
  return Promise.all(
    limits.map(async (limit) => {
      const isOneSemaphore = name !== undefined && (!limit.hasKey || key !== undefined);
      const sizes = isOneSemaphore
        ? { keys: 1, holders: 25, waiting: 50 }
        : { keys: 4, holders: 3, waiting: 15 };
      if (key || !limit.hasKey) return readLimit(source, limit, { key: key ?? '' }, sizes);
      // We don't know which limit keys are in use, so we find them through the jobs that are waiting. A job that waits
      // for a slot is listed in the DynamoDB index `due`, in the partition `behind#<job name>`.
      const jobs = catalog.jobs.filter((job) => job.limit?.name === limit.name);
      const waitingByJobName = await Promise.all(
        jobs.map((job) => readDue(backend.store, `behind#${job.name}`)),
      );
      return readLimit(source, limit, { waitingJobs: joinResults(waitingByJobName) }, sizes);
    }),
  );
}

/** Reads a limit's semaphores: either the one for `target.key`, or those for which `target.waitingJobs` wait. */
async function readLimit(
  { backend: { store, clock } }: JobSource,
  { name, concurrency, interval, hasKey }: CatalogLimit,
  target: { readonly key: string } | { readonly waitingJobs: ReadResult<readonly DueItem[]> },
  sizes: ReadSizes,
): Promise<LimitView> {
  async function readSemaphore(semaphoreId: string): Promise<readonly LimitKeyView[]> {
    // The front of a semaphore consists of the jobs that hold its slots, and the first jobs that wait.
    const front = await readSemaphoreFront(store, semaphoreId, sizes);
    // The semaphore's id has only a hash of the limit key, so if we weren't given the key, we take it from a job.
    const key =
      'key' in target ? target.key : (front.waiting.value[0] ?? front.holders.jobs[0])?.limit?.key;
    if (key === undefined) return [];
    return [
      { name, key, ...describeSemaphoreFront(front, clock.now()), used: front.holders.ids.length },
    ];
  }
  // A job may also be waiting for its group, which has a semaphore too.
  const belongsToLimit = (semaphoreId: string) =>
    isLimitSemaphore(semaphoreId) && getSemaphoreName(semaphoreId) === name;
  const semaphoreIds =
    'key' in target
      ? success([formatSemaphoreKey('limit', name, target.key)])
      : mapResult(target.waitingJobs, (items) => listSemaphoreKeys(items).filter(belongsToLimit));
  const keys = await tryRead(async () => {
    if (semaphoreIds.kind === 'failed') return semaphoreIds;
    const read = await Promise.all(semaphoreIds.value.slice(0, sizes.keys).map(readSemaphore));
    const isCutOff = semaphoreIds.kind === 'cut-off' || semaphoreIds.value.length > sizes.keys;
    return success(read.flat(), isCutOff);
  });
  return { name, concurrency, interval, hasKey, keys };
}
