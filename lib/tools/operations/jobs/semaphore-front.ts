// Reads the front of a group's or a limit's semaphore: the jobs that hold its slots, and the first jobs that wait. A
// long waiting list costs no more than a short one.

import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import type { Instant } from '../../../core/time.ts';
import { toFields } from '../../../core/values/fields.ts';
import { maxConcurrency } from '../../../jobs/definition/semaphore-settings.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { asJob, waiterPrefix } from '../../../jobs/row/waiter-keys.ts';
import { parseHolder, slotPrefix } from '../../../jobs/semaphores/semaphore.ts';
import { queryRows } from '../indexes.ts';
import { cutOff, type ReadSuccess } from '../read-result.ts';
import { requireJob } from './rows.ts';
import { summarizeJob } from './state.ts';
import type { SemaphoreView } from './views.ts';

interface Holders {
  /** Of all taken slots. */
  readonly ids: readonly JobId[];
  /** The rows of the first few. */
  readonly jobs: readonly JobRow[];
}

export interface SemaphoreFront {
  readonly holders: Holders;
  readonly waiting: ReadSuccess<readonly JobRow[]>;
}

/** @param semaphoreKey - its partition key */
export async function readSemaphoreFront(
  store: Store,
  semaphoreKey: string,
  most: { readonly holders: number; readonly waiting: number },
): Promise<SemaphoreFront> {
  const [holders, waiting] = await Promise.all([
    readHolders(store, semaphoreKey, most.holders),
    readWaiting(store, semaphoreKey, most.waiting),
  ]);
  return { holders, waiting };
}

/** @throws Failure `job-missing`, `row-malformed` or `newer-schema` if the row of a holder can't be read */
export async function readHolders(
  store: Store,
  semaphoreKey: string,
  most: number,
): Promise<Holders> {
  const slots = await queryRows(store, {
    pk: semaphoreKey,
    prefix: slotPrefix,
    limit: maxConcurrency,
  });
  const ids = slots.map(({ holder }) => parseHolder(String(holder)));
  return { ids, jobs: await Promise.all(ids.slice(0, most).map((id) => requireJob(store, id))) };
}

/**
 * Reads the first jobs that wait. Each waiter row has a copy of its job's state, so the jobs' own rows are not read.
 */
export async function readWaiting(
  store: Store,
  semaphoreKey: string,
  most: number,
): Promise<SemaphoreFront['waiting']> {
  const waiterRows = await queryRows(store, {
    pk: semaphoreKey,
    prefix: waiterPrefix,
    limit: most + 1,
  });
  return cutOff(
    waiterRows.map(({ job }) => asJob(toFields(job))),
    most,
  );
}

export function describeSemaphoreFront(
  { holders, waiting }: SemaphoreFront,
  now: Instant,
): Omit<SemaphoreView, 'name' | 'key'> {
  const summarize = (jobs: readonly JobRow[]) => jobs.map((job) => summarizeJob(job, now));
  return {
    holders: summarize(holders.jobs),
    waiting: { ...waiting, value: summarize(waiting.value) },
  };
}
