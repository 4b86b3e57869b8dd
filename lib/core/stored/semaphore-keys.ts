/*
 * The keys of a *semaphore*, the partition of the table `jobs` that decides which jobs of a group or a limit may run.
 * jobs/semaphores/semaphore.ts explains its rows. The keys must never change (see names.ts).
 *
 * One query reads a whole semaphore, and relies on the sort keys being in the order `counter`, `slot#…`, `waiting#…`.
 */

import { type JobId, sha256 } from '../ids.ts';
import type { Incarnation, RowKey } from './job-keys.ts';

/** Returns the partition key of a semaphore. With another formula, a group or a limit would split in two. */
export function formatSemaphoreKey(kind: 'group' | 'limit', name: string, key = ''): string {
  return `${kind}#${name}#${sha256(key).slice(0, 32)}`;
}

export const isGroupSemaphore = (semaphoreKey: string): boolean =>
  semaphoreKey.startsWith('group#');

export const isLimitSemaphore = (semaphoreKey: string): boolean =>
  semaphoreKey.startsWith('limit#');

/** Returns the name of the group or the limit from the partition key of its semaphore. */
export const getSemaphoreName = (semaphoreKey: string): string => semaphoreKey.split('#')[1] ?? '';

/** The sort key of the counter. A new counter would not know the positions and start times that are already taken. */
export const counterKey = 'counter';

export const slotPrefix = 'slot#';

/** Returns the key of a slot's row. Under another key, a taken slot would seem free, and a second job would get it. */
export function slotKey({ pk, number }: { readonly pk: string; readonly number: number }): RowKey {
  return { pk, sk: slotPrefix + String(number).padStart(3, '0') };
}

/**
 * Returns the text by which a slot's row names the job that holds it. The job's version makes the text different for
 * each assignment, so a delayed release can't free a slot that the same job has since been given again. With another
 * formula, a job could not release the slot that it holds.
 */
export function formatHolder(
  { id, incarnation }: Incarnation,
  { version }: { readonly version: number },
): string {
  return `${id}:${incarnation}:${version}`;
}

export const parseHolder = (holder: string): JobId => holder.split(':')[0] as JobId;

/** The key of a *waiter row*, which holds a job's place in the waiting list of a group or a limit. */
export type WaiterKey = RowKey;

export const waiterPrefix = 'waiting#';

/**
 * Returns the key of a waiter row in a group. The leading zeros make positions sort as numbers do. With another format,
 * new jobs could sort before the jobs that already wait.
 */
export function groupWaiterKey(semaphoreKey: string, position: number): WaiterKey {
  return { pk: semaphoreKey, sk: waiterPrefix + String(position).padStart(17, '0') };
}

export const parsePosition = ({ sk }: WaiterKey): number => Number(sk.slice(waiterPrefix.length));

/**
 * Returns the key of a waiter row in a limit, whose waiting list is sorted by `time`. With another format, new jobs
 * could sort before the jobs that already wait.
 */
export function limitWaiterKey(
  semaphoreKey: string,
  time: number,
  { incarnation, version }: { readonly incarnation: string; readonly version: number },
): WaiterKey {
  // Jobs of the same millisecond, such as those of one submission, are sorted by `incarnation`, which is a ULID.
  const place = `${String(time).padStart(14, '0')}#${incarnation}#${version}`;
  return { pk: semaphoreKey, sk: waiterPrefix + place };
}
