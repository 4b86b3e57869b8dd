/*
 * Finds *dynamic schedules*, which the user's code has created with `jobs.schedule`, in the indexes `list` and `tenant`.
 *
 * Both indexes sort by a schedule's `incarnation`, which consists of its job's name and a ULID of its last save. So one
 * incarnation says where to resume in every shard.
 */

import type { Row, RowQuery } from '../../../core/ports/store.ts';
import { tables } from '../../../core/stored/names.ts';
import {
  formatCollectionName,
  formatIncarnationPrefix,
  parseCollectionName,
  parseScheduleRowId,
} from '../../../core/stored/schedule-keys.ts';
import { checkTenant } from '../../../jobs/definition/tenant-settings.ts';
import { readJobNames } from '../../../jobs/outbox/undeployed-jobs.ts';
import { listScheduleQueries } from '../../../jobs/schedules/manage-schedules.ts';
import { requireTenants } from '../catalog.ts';
import { queryRows } from '../indexes.ts';
import { cutOff, type ReadSuccess } from '../read-result.ts';
import type { JobSource } from '../source.ts';

/** A dynamic schedule as it was last saved. An index can lag, so the schedule may have changed since. */
export interface ScheduleEntry {
  readonly rowId: string;
  readonly incarnation: string;
}

export interface ScheduleFilters {
  /** The job's name, which needn't be deployed. */
  readonly name?: string | undefined;
  readonly tenant?: string | undefined;
}

/** In the index `tenant`, the entries of jobs sort before this key, and those of schedules after it. */
export const firstScheduleKey = formatCollectionName('');

/** Sorts after every character of a job's name and of a ULID. */
const lastCharacter = '~';

/**
 * Reads up to `size` entries, sorted by their job and then by their last save. The result is cut off if there are more.
 *
 * @param after - the `incarnation` of the last entry that the caller already has
 * @throws Failure `tenants-missing` or `tenant-invalid`
 */
export async function readScheduleEntries(
  source: JobSource,
  { name, tenant }: ScheduleFilters,
  size: number,
  after = '',
): Promise<ReadSuccess<readonly ScheduleEntry[]>> {
  const { store } = source.backend;
  if (tenant !== undefined) {
    requireTenants(source.catalog);
    checkTenant(tenant);
  }
  // A tenant's partitions have the schedules of all jobs, so we don't need the jobs' names there.
  const names = (name ?? tenant) === undefined ? await findJobNames(source) : [name];
  const entries: ScheduleEntry[] = [];
  for (const each of store.knows(tables.jobs) ? names : []) {
    const limit = size + 1 - entries.length;
    if (limit <= 0) break;
    const queries = buildQueries(each, tenant, after);
    const shards = await Promise.all(queries.map((query) => queryRows(store, { ...query, limit })));
    const found = shards.flat().map(toEntry);
    for (const entry of found.sort((a, b) => (a.incarnation < b.incarnation ? -1 : 1)))
      entries.push(entry);
  }
  return cutOff(entries, size);
}

/** Returns the jobs that allow dynamic schedules, and those that have left some behind, in the order of the indexes. */
async function findJobNames({ backend: { store }, catalog }: JobSource): Promise<string[]> {
  const rows = store.knows(tables.jobs) ? await readJobNames(store) : [];
  const noted = rows.flatMap(({ name }) => parseCollectionName(name) ?? []);
  const deployed = catalog.jobs.filter((job) => job.dynamicSchedules).map(({ name }) => name);
  return [...new Set([...deployed, ...noted])].sort();
}

/** Returns no queries if `after` lies beyond the job's schedules. */
function buildQueries(
  name: string | undefined,
  tenant: string | undefined,
  after: string,
): readonly RowQuery[] {
  const prefix = name === undefined ? firstScheduleKey : formatIncarnationPrefix(name);
  // A query's bounds are inclusive, so we extend `after` to leave out its own entry.
  const startAt = after < prefix ? prefix : `${after}0`;
  const endAt = prefix + lastCharacter;
  if (startAt > endAt) return [];
  const range = { prefix: undefined, startAt, endAt };
  return listScheduleQueries(name ?? '', tenant).map((query) => ({ ...query, ...range }));
}

function toEntry(row: Row): ScheduleEntry {
  return { rowId: parseScheduleRowId(row), incarnation: String(row['incarnation']) };
}
