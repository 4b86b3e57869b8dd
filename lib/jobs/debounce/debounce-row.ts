/*
 * Debouncing: of the jobs with one debounce key that haven't started, only the newest runs.
 *
 * A debounced job is an ordinary job in a group, whose `startAt` is the end of its quiet time. Its group already keeps
 * the runs of a key from overlapping, so this folder only has to *supersede* the jobs that are no longer needed, which
 * ends them without an event. Each key has a *debounce row* for that, which names the key's newest job.
 *
 * 1. The relay or the timer compares each new job with the newest one (compare-jobs.ts). The loser is superseded, and
 *    the winner gets the next *rank*. A job isn't queued until it has been compared.
 * 2. If every update superseded the waiting job, a busy key would never reach the front of its group or its limit. So
 *    once a job has waited for `maxWait`, it stays as the key's *placeholder*.
 * 3. When a worker is about to start a job, it checks the debounce row (check-turn.ts). A placeholder passes its turn on
 *    to the newest job, and a job doesn't start after one with a higher rank.
 *
 * Only step 1 looks at versions. An operator can therefore reset a key's version without breaking step 3.
 *
 * The cleanup function deletes a debounce row together with the job that it names, so the row belongs to that job's
 * tenant, and goes when the tenant is erased. find-row.ts gives any other tenant with the same key a row of its own.
 */

import type { Store, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { debounceRowKey } from '../../core/stored/debounce-keys.ts';
import { createJobId, type RowKey } from '../../core/stored/job-keys.ts';
import { tables } from '../../core/stored/names.ts';
import { splitFields } from '../engine/job-writes.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import type { DebounceRank, JobDebounce } from '../row/debounce-fields.ts';
import { hasEnded, type JobRow } from '../row/job-row.ts';

export interface DebounceRow {
  /** The job key, the rank and the position in its group of the key's newest job. */
  readonly key: string;
  readonly rank: number;
  readonly position: number;
  /** The newest job's version. It is missing if that job has none, or if an operator has reset it. */
  readonly version?: number | undefined;
  /** A job with a lower rank must not start, because a newer job has started or was about to. */
  readonly lowestRank: number;
  /** The job key of the last job that became the placeholder. */
  readonly placeholder?: string | undefined;
}

export type DebouncedJob = JobRow & { readonly debounce: JobDebounce };

/** A debounced job that was the newest job of its key when it was compared. */
export type RankedJob = DebouncedJob & { readonly debounce: DebounceRank };

export const isDebounced = (job: JobRow): job is DebouncedJob => job.debounce !== undefined;

export const isRanked = (job: JobRow): job is RankedJob => job.debounce?.rank !== undefined;

/** Whether a job has neither started nor ended. Only such a job can still be superseded. */
export const isPending = (job: JobRow): boolean => job.generation === 0 && !hasEnded(job);

/** Returns the job if it is pending and has a rank. */
export const asPending = (job: JobRow | undefined): RankedJob | undefined =>
  job && isRanked(job) && isPending(job) ? job : undefined;

/** The fields of a job, or of a request to submit one, that identify its debounce row. */
export type RowOwner = Pick<DebouncedJob, 'name' | 'debounce'>;

export const getRowKey = ({ name, debounce }: RowOwner): RowKey =>
  debounceRowKey(name, debounce.hash, debounce.tenantHash);

/** Reads the debounce row of a job that has a rank. For any other job, use `findDebounceRow`. */
export async function readDebounceRow(
  store: Store,
  job: RowOwner,
): Promise<DebounceRow | undefined> {
  return (await store.read(tables.jobs, getRowKey(job))) as DebounceRow | undefined;
}

/** Reads a job that the debounce row of `job` names. That job may have been deleted, and its job key used again. */
export async function readJobOfKey(
  store: Store,
  job: RowOwner,
  key: string,
): Promise<DebouncedJob | undefined> {
  const other = await readWellFormedJob(store, createJobId(job.name, key));
  return other && isDebounced(other) && other.debounce.hash === job.debounce.hash
    ? other
    : undefined;
}

/** Builds a write that sets fields of the debounce row of a job's key, and removes those that are `undefined`. */
export function buildRowUpdate(
  job: DebouncedJob,
  fields: Partial<DebounceRow>,
  condition: StoreCondition,
): StoreWrite {
  const write = { table: tables.jobs, key: getRowKey(job), when: [condition] };
  return { ...write, kind: 'update', ...splitFields(fields) };
}

/**
 * Builds the write that deletes the debounce row if it still names this job. The cleanup function sends it when it
 * deletes the job, so a key's version is remembered for exactly as long as the job with that version is kept.
 */
export function buildRowDeletion(job: RankedJob): StoreWrite {
  const when = [newestRankIs(job.debounce.rank)];
  return { table: tables.jobs, key: getRowKey(job), when, kind: 'delete' };
}

export function newestRankIs(rank: number): StoreCondition {
  return { kind: 'equals', field: 'rank', value: rank, guard: 'newest-job' };
}
