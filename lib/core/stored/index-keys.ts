/*
 * The partition keys of the indexes `due`, `list` and `errors`. They must never change (see names.ts). A job's row
 * keeps the key with which it was last written, so a query for another key would miss the job.
 */

import { shards } from './names.ts';

/** Returns the number that spreads jobs over the partitions of an index. It comes from the hash in the job's id. */
export function getShard(id: string): number {
  return Number.parseInt(id.slice(-4), 16) % shards.length;
}

/**
 * The partitions of the index `due`, which jobs/engine/due.ts explains. A job in a partition that no function reads
 * would never be woken, recovered after a crash, or deleted.
 */
export type DuePartition =
  | 'check'
  | 'send'
  | 'blocked'
  | 'clean'
  | 'expire'
  | `schedule#${string}`
  | `${(typeof unfinishedPartitions)[number]}#${string}`;

/** The partitions in which unfinished jobs can be found by their name, which follows the `#`. */
export const unfinishedPartitions = ['run', 'wake', 'behind'] as const;

export const formatDueKey = (partition: DuePartition, shard: number): string =>
  `${partition}#${shard}`;

/** Each partition is spread over several shards. This returns the `dueKey` of each shard. */
export const listDueKeys = (partition: DuePartition): readonly string[] =>
  shards.map((shard) => formatDueKey(partition, shard));

/** Whether a `dueKey` belongs to this kind of partition, whatever the job's name and the shard. */
export const isDueKeyOf = (
  kind: 'check' | 'clean' | 'expire' | 'run' | 'wake',
  dueKey: string | undefined,
): boolean => dueKey?.startsWith(`${kind}#`) === true;

/** Returns a partition key of the index `list`, which lists jobs by their name. */
export const formatListKey = (name: string, shard: number): string => `${name}#${shard}`;

/**
 * The partitions of the index `errors`, which jobs/row/errors.ts explains. Operators would not see a failed job in any
 * other partition.
 */
export type ErrorPartition = 'retrying' | 'failed' | 'expected';

export const formatErrorKey = (name: string, partition: ErrorPartition, shard: number): string =>
  `${name}#${partition}#${shard}`;

/** Returns the `errorKey` of each shard of a partition. */
export const listErrorKeys = (name: string, partition: ErrorPartition): readonly string[] =>
  shards.map((shard) => formatErrorKey(name, partition, shard));

/** Whether an `errorKey` belongs to this partition, whatever the job's name and the shard. */
export const isErrorKeyOf = (partition: ErrorPartition, errorKey: string | undefined): boolean =>
  errorKey?.includes(`#${partition}#`) === true;
