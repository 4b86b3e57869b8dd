/*
 * Builds a page of the list of groups, or of a limit's keys. No index lists these, so we find them through their jobs
 * in the index `due`, where one group or key can have thousands of jobs.
 *
 * We read a *window* of the index, and reduce its jobs to *candidates*, each of which may lead to one item of the list.
 * All pages of a window read it from its start, so that they agree on each candidate's place. An item is therefore
 * listed twice only if it has jobs in two windows.
 */

import { isFailure } from '../../../core/failures/failure.ts';
import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import { type DuePartition, listDueKeys } from '../../../core/stored/index-keys.ts';
import { parseJobId } from '../../../core/stored/job-keys.ts';
import { dueIndex } from '../../../core/stored/names.ts';
import { toFields } from '../../../core/values/fields.ts';
import { formatError } from '../format.ts';
import { itemsPerShard, queryRows } from '../indexes.ts';
import { type Page, refusePage } from '../page.ts';
import { say, type Text } from '../text.ts';

/** A list consists of sections, such as the blocked groups and then the others. Each has its longest wait first. */
export interface Section<Item> {
  readonly partitions: readonly DuePartition[];
  /** Returns the id of the job's candidate, if it has one. `semaphoreKey` is empty unless it is in a waiting list. */
  select(job: { readonly id: JobId; readonly semaphoreKey: string }): string | undefined;
  /** Returns `undefined` if the candidate turns out not to belong in the list. */
  read(id: string): Promise<Item | undefined>;
}

/** Where a page begins: after the candidate at `position`, in the window of `section` that begins at the time `from`. */
interface Cursor {
  readonly section: number;
  readonly from: number;
  readonly position: string;
}

/** A console that is left open repeats the first page, so that page reads little unless it has to search. */
const efforts = {
  glance: { perShard: itemsPerShard.list, candidates: 10 },
  search: { perShard: itemsPerShard.failures, candidates: 100 },
} as const;

/** We read this many candidates at the same time, until a page has `enoughItems`. */
const batchSize = 10;
const enoughItems = 30;

/** @param isSearch - whether a filter may leave out most candidates */
export async function readSections<Item>(
  store: Store,
  sections: readonly Section<Item>[],
  after: string | undefined,
  isSearch = false,
): Promise<Page<Item>> {
  const effort = isSearch || after !== undefined ? efforts.search : efforts.glance;
  const start = parseCursor(after);
  const draft: Draft<Item> = { items: [], incomplete: [], allowance: effort.candidates };
  const { items, incomplete } = draft;
  for (const [index, section] of [...sections.entries()].slice(start.section)) {
    const cursor = index === start.section ? start : { section: index, from: 0, position: '' };
    const window = await readWindow(store, section, cursor, effort.perShard);
    if (window.skipsJobs) incomplete.push(tooManyTies);
    const next = await fillPage(draft, section, window, cursor);
    if (next !== undefined) return { items, next: formatCursor(next), incomplete };
  }
  return { items, next: undefined, incomplete };
}

/** A page while it is being filled. `allowance` is the number of candidates that it may still read. */
interface Draft<Item> {
  readonly items: Item[];
  readonly incomplete: Text[];
  allowance: number;
}

const tooManyTies = say`Thousands of jobs began to wait in the same millisecond, so the list may leave out some of their keys. Filter by a key to see it.`;

const formatCursor = ({ section, from, position }: Cursor): string =>
  `${section}/${from}/${position}`;

function parseCursor(after = '0/0/'): Cursor {
  const [, section, from, position] = /^(\d)\/(\d{1,16})\/(.*)$/.exec(after) ?? [];
  if (position === undefined) throw refusePage(after);
  return { section: Number(section), from: Number(from), position };
}

interface Window {
  /** The candidates after the cursor, in order. Each is written as `<time of its first job>/<id>`. */
  readonly positions: readonly string[];
  /** The time from which the index may have jobs that we haven't read. It is `undefined` if we have read all. */
  readonly end: number | undefined;
  readonly isGlance: boolean;
  readonly skipsJobs: boolean;
}

async function readWindow(
  store: Store,
  section: Section<unknown>,
  cursor: Cursor,
  limit: number,
): Promise<Window> {
  const query = { index: dueIndex.index, startAt: cursor.from, limit };
  const shards = await Promise.all(
    section.partitions.flatMap(listDueKeys).map((pk) => queryRows(store, { ...query, pk })),
  );
  const rows = shards.flat().sort((a, b) => Number(a['dueAt']) - Number(b['dueAt']));
  // DynamoDB returns the jobs of one millisecond in any order, so a window ends before the first millisecond that it
  // may have read only in part. If that leaves nothing, we have to take that millisecond as far as we have read it.
  const cutAt = Math.min(...shards.map((shard) => Number(shard[limit - 1]?.['dueAt'] ?? Infinity)));
  const isGlance = limit === efforts.glance.perShard;
  const skipsJobs = !isGlance && cutAt === Number(rows[0]?.['dueAt']);
  const end = skipsJobs ? cutAt + 1 : cutAt;

  const firstPositions = new Map<string, string>();
  for (const row of rows.filter((each) => Number(each['dueAt']) < end)) {
    const semaphoreKey = String(toFields(row['waiterKey'])['pk'] ?? '');
    const id = section.select({ id: parseJobId(row), semaphoreKey });
    if (id !== undefined && !firstPositions.has(id))
      firstPositions.set(id, `${String(row['dueAt']).padStart(16, '0')}/${id}`);
  }
  if (isGlance && cutAt === Number(rows[0]?.['dueAt']))
    return readWindow(store, section, cursor, efforts.search.perShard);
  const positions = [...firstPositions.values()].filter((each) => each > cursor.position).sort();
  return { positions, end: end === Infinity ? undefined : end, isGlance, skipsJobs };
}

/** Adds a window's items to the page. Returns where the next page begins, unless the section has no more items. */
async function fillPage<Item>(
  draft: Draft<Item>,
  section: Section<Item>,
  window: Window,
  cursor: Cursor,
): Promise<Cursor | undefined> {
  const positions = [...window.positions];
  let { position } = cursor;
  while (positions.length > 0 && draft.allowance > 0 && draft.items.length < enoughItems) {
    const batch = positions.splice(0, Math.min(batchSize, draft.allowance));
    const found = await Promise.all(batch.map((each) => readItem(section, each, draft.incomplete)));
    draft.items.push(...found.filter((item) => item !== undefined));
    draft.allowance -= batch.length;
    position = batch.at(-1) ?? position;
  }
  if (positions.length > 0) return { ...cursor, position };
  if (window.end === undefined) return undefined;
  // A glance has read only the start of its window, so the next page reads the same window.
  return { ...cursor, position, from: window.isGlance ? cursor.from : window.end };
}

/** One broken job must not hide the rest of the list, so it only adds a sentence to `incomplete`. */
async function readItem<Item>(
  section: Section<Item>,
  position: string,
  incomplete: Text[],
): Promise<Item | undefined> {
  try {
    return await section.read(position.slice(position.indexOf('/') + 1));
  } catch (error) {
    const codes = ['job-missing', 'row-malformed', 'newer-schema'];
    if (!isFailure(error) || !codes.includes(error.code)) throw error;
    incomplete.push(say`The list leaves out a job that can't be read: ${formatError(error)}`);
    return undefined;
  }
}
