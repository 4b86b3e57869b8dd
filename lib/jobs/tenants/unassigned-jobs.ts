/*
 * Looks for *unassigned* jobs, which should have a tenant but were stored by code that didn't have the setting yet
 * (maintenance/assign-tenants.ts). Such a job is missing from the index `tenant`, so an erasure would leave it behind.
 *
 * We read each job of the relevant types, oldest first, through the index `list`. A *bookmark* for each type and shard
 * records how far we have come. All tenants share the bookmarks, so each job is read once, and not once for each erasure.
 *
 * Dynamic schedules are in that index too, and are searched like one more type of job.
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import type { Row, Store, StoreCondition } from '../../core/ports/store.ts';
import { formatListKey } from '../../core/stored/index-keys.ts';
import { parseJobId, type RowKey } from '../../core/stored/job-keys.ts';
import { listIndex, shards, tables } from '../../core/stored/names.ts';
import { isDynamicScheduleRow, parseScheduleRowId } from '../../core/stored/schedule-keys.ts';
import { bookmarkKey } from '../../core/stored/tenant-keys.ts';
import { days, type Instant } from '../../core/time.ts';
import type { TenantSources } from '../definition/tenant-sources.ts';
import { tryWrites } from '../engine/engine.ts';
import { readWellFormedJob } from '../engine/malformed-rows.ts';
import { findTenantSource } from '../maintenance/assign-tenants.ts';
import { readDynamicRow } from '../schedules/dynamic-row.ts';
import type { ActionRun } from './action-run.ts';

export type Search =
  | { readonly kind: 'none' }
  /** The attempt has run out of time. The bookmarks let the next one continue. */
  | { readonly kind: 'paused' }
  | { readonly kind: 'found'; readonly ids: readonly string[] };

/** How long an index may take to show a job. A bookmark stays this far behind, so that it never passes a hidden job. */
export const longestIndexLag = days(1);

/** The first page of a shard is small, because it often reaches the jobs that are too new for the bookmark. */
const pageSizes = { first: 5, later: 100 } as const;
const concurrencyPerShard = 5;

/** Returns some unassigned jobs, if there are any that are older than {@link longestIndexLag}. */
export async function findUnassignedJobs(run: ActionRun, sources: TenantSources): Promise<Search> {
  for (const [name, ownSources] of Object.entries(sources)) {
    const searches: Search[] = [];
    await forEachConcurrently(shards, shards.length, async (shard) => {
      searches.push(await searchShard(run, { name, sources: ownSources, shard }));
    });
    const ids = searches.flatMap((search) => (search.kind === 'found' ? search.ids : []));
    if (ids.length > 0) return { kind: 'found', ids: ids.toSorted() };
    if (searches.some(({ kind }) => kind === 'paused')) return { kind: 'paused' };
  }
  return { kind: 'none' };
}

interface Shard {
  readonly name: string;
  readonly sources: readonly string[];
  readonly shard: number;
}

async function searchShard(run: ActionRun, { name, sources, shard }: Shard): Promise<Search> {
  const { store } = run.engine;
  const key = bookmarkKey(name, sources, shard);
  const pk = formatListKey(name, shard);
  let after = (await store.read(tables.jobs, key))?.['after'] as Row | undefined;
  for (let limit: number = pageSizes.first; ; limit = pageSizes.later) {
    const query = { index: listIndex.index, pk, after, limit, pageSize: limit };
    const entries = await Array.fromAsync(store.query(tables.jobs, query));
    const { unassigned, passed } = await readJobs(run, entries, sources);
    if (unassigned.length > 0) return { kind: 'found', ids: unassigned };
    after = passed.at(-1);
    if (after !== undefined) await moveBookmark(run, key, after);
    if (passed.length < limit) return { kind: 'none' };
    if (run.mustPause()) return { kind: 'paused' };
  }
}

/** Returns the unassigned jobs of a page, and in `passed` its first entries, which are old enough for the bookmark. */
async function readJobs({ engine }: ActionRun, entries: readonly Row[], sources: Shard['sources']) {
  const cutoff = engine.clock.now() - longestIndexLag;
  const unassigned: string[] = [];
  let firstNew = entries.length;
  await forEachConcurrently(entries.entries(), concurrencyPerShard, async ([index, entry]) => {
    const inspect = isDynamicScheduleRow(entry) ? inspectSchedule : inspectJob;
    const found = await inspect(engine.store, entry, sources);
    if (found === undefined) return;
    if (found.storedAt > cutoff) firstNew = Math.min(firstNew, index);
    if (found.isUnassigned) unassigned.push(found.id);
  });
  return { unassigned, passed: entries.slice(0, firstNew) };
}

/** What an entry stands for, or `undefined` if the entry is out of date. */
type Finding =
  { readonly id: string; readonly storedAt: Instant; readonly isUnassigned: boolean } | undefined;

async function inspectJob(store: Store, entry: Row, sources: Shard['sources']): Promise<Finding> {
  const job = await readWellFormedJob(store, parseJobId(entry));
  if (job === undefined || job.incarnation !== entry['incarnation']) return undefined;
  const source = await findTenantSource(store, job, (name) => sources.includes(name));
  const isUnassigned = source !== undefined && source.kind !== 'unknown';
  return { id: job.id, storedAt: job.submittedAt, isUnassigned };
}

async function inspectSchedule(store: Store, entry: Row): Promise<Finding> {
  const rowId = parseScheduleRowId(entry);
  const row = await readDynamicRow(store, rowId);
  if (row === undefined) return undefined;
  return { id: `schedule ${rowId}`, storedAt: row.savedAt, isUnassigned: row.tenant === undefined };
}

/** Several erasures can move a bookmark at the same time. The condition lets it move only forwards. */
async function moveBookmark(run: ActionRun, key: RowKey, after: Row): Promise<void> {
  const position = String(after['incarnation']);
  const guard = 'bookmark-behind';
  const isAbsent: StoreCondition = { kind: 'absent', guard };
  const isBehind: StoreCondition = { kind: 'less', field: 'position', value: position, guard };
  const when = [{ kind: 'any', alternatives: [[isAbsent], [isBehind]], guard } as const];
  const fields = { position, after };
  await tryWrites(run.engine, [{ table: tables.jobs, key, when, kind: 'put', fields }]);
  run.noteProgress();
}
