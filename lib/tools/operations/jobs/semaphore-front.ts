/*
 * Reads which jobs occupy a group or a concurrency limit, and which are next, for the web console and the CLI.
 *
 * Each group and limit has a *semaphore*, which is the DynamoDB partition with the key `semaphoreKey`. It has a row for
 * each *slot* (a permission to run) that a job holds, and a row for each job that waits for a slot. We read only the
 * *front*, meaning the slots and the first waiting jobs, so that a long waiting list costs no more than a short one.
 */

import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import { parseHolder, slotPrefix, waiterPrefix } from '../../../core/stored/semaphore-keys.ts';
import type { Instant } from '../../../core/time.ts';
import { toFields } from '../../../core/values/fields.ts';
import { maxConcurrency } from '../../../jobs/definition/semaphore-settings.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { asJob } from '../../../jobs/row/waiter-rows.ts';
import { queryRows } from '../indexes.ts';
import { cutOff, type ReadSuccess } from '../read-result.ts';
import { say } from '../text.ts';
import { needsWorker } from './pauses.ts';
import { requireJob } from './rows.ts';
import { summarizeJob } from './state.ts';
import type { SemaphoreView } from './views.ts';

interface Holders {
  /** The ids of all jobs that hold a slot. */
  readonly ids: readonly JobId[];
  /** The rows of the first few of those jobs. The caller chooses how many. */
  readonly jobs: readonly JobRow[];
}

export interface SemaphoreFront {
  readonly holders: Holders;
  /** The first waiting jobs. The result's `kind` is `cut-off` if more jobs are waiting. */
  readonly waiting: ReadSuccess<readonly JobRow[]>;
}

export async function readSemaphoreFront(
  store: Store,
  semaphoreKey: string,
  maxJobs: { readonly holders: number; readonly waiting: number },
): Promise<SemaphoreFront> {
  const [holders, waiting] = await Promise.all([
    readHolders(store, semaphoreKey, maxJobs.holders),
    readWaiting(store, semaphoreKey, maxJobs.waiting),
  ]);
  return { holders, waiting };
}

/** @throws Failure `job-missing`, `row-malformed` or `newer-schema` if we can't read a job that holds a slot */
export async function readHolders(
  store: Store,
  semaphoreKey: string,
  maxJobs: number,
): Promise<Holders> {
  const slots = await queryRows(store, {
    pk: semaphoreKey,
    prefix: slotPrefix,
    limit: maxConcurrency,
  });
  // Under a rate, the holders that haven't started yet come first, because the waiting jobs wait for them.
  const ids = slots
    .toSorted((a, b) => Number(Boolean(b['awaitsStart'])) - Number(Boolean(a['awaitsStart'])))
    .map(({ holder }) => parseHolder(String(holder)));
  return { ids, jobs: await Promise.all(ids.slice(0, maxJobs).map((id) => requireJob(store, id))) };
}

/** Reads the first waiting jobs. The semaphore's rows have a copy of each job's state, so one query is enough. */
export async function readWaiting(
  store: Store,
  semaphoreKey: string,
  maxJobs: number,
): Promise<SemaphoreFront['waiting']> {
  const waiterRows = await queryRows(store, {
    pk: semaphoreKey,
    prefix: waiterPrefix,
    // The extra row tells `cutOff` whether more jobs are waiting.
    limit: maxJobs + 1,
  });
  return cutOff(
    waiterRows.map(({ job }) => asJob(toFields(job))),
    maxJobs,
  );
}

/** @param isPaused - returns whether a job's queue is paused */
export function describeSemaphoreFront(
  { holders, waiting }: SemaphoreFront,
  now: Instant,
  isPaused: (job: JobRow) => boolean,
): Omit<SemaphoreView, 'name' | 'key'> {
  // In a paused queue, a job's usual text, such as "Retries in 2 min", would announce an attempt that won't happen.
  const summarize = (jobs: readonly JobRow[]) =>
    jobs.map((job) => {
      const summary = summarizeJob(job, now);
      const isHeldUp = needsWorker(job) && isPaused(job);
      return isHeldUp ? { ...summary, activity: say`Its queue is paused` } : summary;
    });
  return {
    holders: summarize(holders.jobs),
    waiting: { ...waiting, value: summarize(waiting.value) },
  };
}
