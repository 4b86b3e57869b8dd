// Reads the list of schedules, which has the static ones first and then the dynamic ones, and reads a single schedule.

import { fatal } from '../../../core/failures/failure.ts';
import { tables } from '../../../core/stored/names.ts';
import { createScheduleRowId, formatScheduleId } from '../../../core/stored/schedule-keys.ts';
import { type DynamicRow, readDynamicRow } from '../../../jobs/schedules/dynamic-row.ts';
import { createScheduleView } from '../../../jobs/schedules/manage-schedules.ts';
import { hasDynamicSchedules, narrowCatalog } from '../catalog.ts';
import { checkJobName } from '../jobs/find-job.ts';
import type { Call } from '../operation.ts';
import type { Page } from '../page.ts';
import { describeDynamicSchedules, listStaticSchedules, type ScheduleView } from '../schedules.ts';
import type { JobSource } from '../source.ts';
import { firstScheduleKey, readScheduleEntries, type ScheduleFilters } from './entries.ts';

export interface ScheduleQuery extends ScheduleFilters {
  readonly type?: 'static' | 'dynamic' | undefined;
  readonly problem?: 'overdue' | 'lost' | undefined;
  readonly after?: string | undefined;
}

/** Names one schedule. */
export interface ScheduleName {
  /** The job's name. */
  readonly name: string;
  readonly key: string;
}

/** How many dynamic schedules we read for a page. A filter by problem leaves out most of them, so it reads more. */
const pageSizes = { plain: 25, search: 100 } as const;

const emptyPage = { items: [], next: undefined, incomplete: [] } as const;

/** @throws Failure `name-unknown`, `tenants-missing` or `tenant-invalid` */
export async function listSchedules(
  source: JobSource,
  query: ScheduleQuery,
  { caller }: Call,
): Promise<Page<ScheduleView>> {
  const { name, tenant, type, problem, after } = query;
  const wantsOnlyDynamic = type === 'dynamic' || tenant !== undefined;
  const hasPassedStatic = wantsOnlyDynamic || after?.startsWith(firstScheduleKey) === true;
  // An open console repeats this read, so it searches for leftover schedules only if the operator has asked for them.
  const mayHaveDynamic =
    hasPassedStatic || caller !== 'console' || hasDynamicSchedules(source.catalog);
  const first = hasPassedStatic ? emptyPage : await listStaticSchedules(source, query);
  const readsDynamic = first.next === undefined && type !== 'static' && mayHaveDynamic;
  const second = readsDynamic ? await listDynamicSchedules(source, query) : emptyPage;
  const items = [...first.items, ...second.items];
  const next = first.next ?? second.next;
  if (name !== undefined && items.length === 0 && (after ?? next) === undefined)
    await checkJobName(source, name);
  return { items: items.filter((item) => hasProblem(item, problem)), next, incomplete: [] };
}

async function listDynamicSchedules(
  source: JobSource,
  query: ScheduleQuery,
): Promise<Page<ScheduleView>> {
  const { tenant, problem } = query;
  const size = problem === undefined ? pageSizes.plain : pageSizes.search;
  const after = query.after?.startsWith(firstScheduleKey) ? query.after : undefined;
  const { kind, value: entries } = await readScheduleEntries(source, query, size, after);
  const rows = await Promise.all(
    entries.map(({ rowId }) => readDynamicRow(source.backend.store, rowId)),
  );
  // The index can lag, so we check the tenant in each schedule's own row.
  const matching = rows
    .filter((row) => row !== undefined)
    .filter((row) => tenant === undefined || row.tenant === tenant);
  const views = await describeDynamicSchedules(source, matching);
  // A schedule that is saved while we read can have its old entry in one place, and its new entry in another.
  const items = [...new Map(views.map((view) => [view.id, view])).values()];
  const next = kind === 'cut-off' ? entries.at(-1)?.incarnation : undefined;
  return { items, next, incomplete: [] };
}

function hasProblem({ state, lost }: ScheduleView, problem: ScheduleQuery['problem']): boolean {
  if (problem === undefined) return true;
  return problem === 'lost' ? lost !== undefined : state === 'overdue';
}

/**
 * Reads the dynamic schedule with this key, or else the static schedule that has the key as its name.
 *
 * @throws Failure `name-unknown` or `schedule-missing`
 */
export async function readSchedule(source: JobSource, named: ScheduleName): Promise<ScheduleView> {
  const row = await findDynamicRow(source, named);
  const [dynamic] = await describeDynamicSchedules(source, row ? [row] : []);
  if (dynamic !== undefined) return dynamic;
  const { name, key } = named;
  const id = formatScheduleId(name, key);
  const narrowed = { ...source, catalog: narrowCatalog(source.catalog, name) };
  const [found] = (await listStaticSchedules(narrowed, { id })).items;
  return found ?? refuseKey(source, named);
}

/**
 * Reads a dynamic schedule's input, which may be personal.
 *
 * @throws Failure `name-unknown` or `schedule-missing`
 */
export async function readScheduleInput(
  source: JobSource,
  named: ScheduleName,
): Promise<{ readonly input: unknown }> {
  const row = await findDynamicRow(source, named);
  return row ? { input: createScheduleView(row).input } : refuseKey(source, named);
}

export async function findDynamicRow(
  { backend: { store } }: JobSource,
  { name, key }: ScheduleName,
): Promise<DynamicRow | undefined> {
  if (!store.knows(tables.jobs)) return undefined;
  return readDynamicRow(store, createScheduleRowId(name, key));
}

async function refuseKey(source: JobSource, { name, key }: ScheduleName): Promise<never> {
  await checkNameOfSchedules(source, name);
  throw fatal(
    'schedule-missing',
    `the job ${name} has no schedule with the key ${JSON.stringify(key)}. "lanekeeper schedules list ${name}" shows the keys`,
  );
}

/**
 * A name that was removed from the config is accepted while it has jobs or schedules.
 *
 * @throws Failure `name-unknown`
 */
export async function checkNameOfSchedules(source: JobSource, name: string): Promise<void> {
  if (source.catalog.jobs.some((job) => job.name === name)) return;
  const { value } = await readScheduleEntries(source, { name }, 1);
  if (value.length === 0) await checkJobName(source, name);
}
