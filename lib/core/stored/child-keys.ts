/*
 * The keys of child jobs, and of the *child batches* in which a parent tracks them (jobs/row/child-batches.ts). They
 * must never change (see names.ts), or a parent would start its children again, or wait for them forever.
 *
 * In this file, `step` is always the hash of the step's name, from `toStepKey`.
 */

import { sha256 } from '../ids.ts';
import type { Incarnation, RowKey } from './job-keys.ts';

/**
 * Returns the job key of a child for which the user has chosen none. It comes from the child's index, so that it is the
 * same in every attempt of the parent. With another formula, a child that has run could be created again.
 */
export const createChildKey = (parent: Incarnation, step: string, index: number): string =>
  `${parent.id}/${parent.incarnation}/${step}/${index}`;

/**
 * Returns the hash by which a parent recognizes the list of children that it has begun to start. With another hash, a
 * parent that is in the middle of its list would fail with `steps-changed`.
 */
export function hashChildRequests(
  requests: readonly { readonly id: string; readonly json: string }[],
): string {
  return sha256(requests.map(({ id, json }) => id + sha256(json)).join()).slice(0, 16);
}

/**
 * With 20 children, a batch's row stays below 1 KB, so saving a child's outcome costs one write unit. With another
 * size, a parent that is in the middle of its list would continue at the wrong child.
 */
export const childBatchSize = 20;

/** The field of the parent's row that counts a step's batches. The transaction that creates a batch raises it. */
export const childBatchCountField = (step: string): string => `batches#${step}`;

/** Returns the partition key of all child batches of a parent. */
export const childBatchPartition = ({ id, incarnation }: Incarnation): string =>
  `children#${id}#${incarnation}`;

export function childBatchKey(parent: Incarnation, step: string, number: number): RowKey {
  return { pk: childBatchPartition(parent), sk: `${step}#${String(number).padStart(4, '0')}` };
}

/** Returns a batch's number from the sort key of its row. */
export const parseChildBatchNumber = (sortKey: string): number => Number(sortKey.split('#')[1]);

/** The field of a batch's row that says whether a child has succeeded. */
export const outcomeField = (index: number): string => `ok${index}`;
