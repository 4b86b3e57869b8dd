// Saves, reads, lists and removes dynamic schedules, for the jobs client and for `writes`.

import { type Cursor, createCursor } from '../../core/cursor.ts';
import { type Failure, fatal, settingFailure } from '../../core/failures/failure.ts';
import { checkKeyText } from '../../core/ids.ts';
import type { Row, RowQuery, Store, StoreWrite } from '../../core/ports/store.ts';
import { checkRequestFields } from '../../core/setting-names.ts';
import { formatListKey } from '../../core/stored/index-keys.ts';
import { listIndex, shards, tables, tenantIndex } from '../../core/stored/names.ts';
import {
  createScheduleRowId,
  dynamicRowKey,
  formatCollectionName,
  formatDynamicName,
  formatIncarnationPrefix,
  formatJobKey,
  parseScheduleRowId,
} from '../../core/stored/schedule-keys.ts';
import { formatTenantKey } from '../../core/stored/tenant-keys.ts';
import type { Instant } from '../../core/time.ts';
import { countBytes } from '../../core/values/json.ts';
import { jobSizes } from '../constants.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import type { ScheduleFilter, ScheduleView } from '../definition/schedules-api.ts';
import { checkTenant } from '../definition/tenant-settings.ts';
import type { Engine } from '../engine/engine.ts';
import type { ScheduleRequest } from '../job.ts';
import { readClosures, requireOpenTenants } from '../row/tenant-row.ts';
import { checkRequest } from '../submit/job-request.ts';
import type { ScheduleManager, SchedulePorts } from '../submit/schedule-manager.ts';
import { checkTiming, scheduleFailure } from './check-schedule.ts';
import { findNextRunTime } from './cron.ts';
import {
  buildRemoval,
  buildSave,
  changeRow,
  type DynamicRow,
  findPosition,
  hasNoOtherTenant,
  parseDynamicRow,
  readDynamicRow,
  removeSchedule,
  type SavedSettings,
} from './dynamic-row.ts';
import { hasOverdueRun } from './schedule-state.ts';

/**
 * The limit of a schedule's key, which leaves room for the rest of a run's job key. It also applies to the cron
 * expression and the time zone, which may come straight from a customer.
 */
const maxTextBytes = 512;

/** How many index entries we request at a time, and how many schedules we read in parallel. */
const pageSize = 25;

export const scheduleManager: ScheduleManager = {
  save: saveSchedule,
  async get({ store }, jobName, key) {
    const row = await readDynamicRow(store, findRowId(jobName, key));
    return row && (await describeSchedules(store, [row]))[0];
  },
  list: listSchedulesOfJob,
  remove: (engine, jobName, key) => removeSchedule(engine, findRowId(jobName, key)),
  async prepareSave(ports, job, request) {
    const settings = await checkScheduleRequest(ports, job, request);
    const rowKey = dynamicRowKey(findRowId(job.name, settings.key));
    const write = buildReplacement(ports, settings, await ports.store.read(tables.jobs, rowKey));
    // Another tenant can create the schedule between our read and the transaction.
    const when = settings.tenant === undefined ? [] : [hasNoOtherTenant(settings.tenant)];
    return { write: { ...write, when }, explain: () => otherTenantFailure(settings) };
  },
  prepareRemoval: (ports, jobName, key) => buildRemoval(ports, findRowId(jobName, key)),
};

async function saveSchedule(
  engine: Engine,
  job: JobDefinition,
  request: ScheduleRequest<unknown>,
): Promise<ScheduleView> {
  const settings = await checkScheduleRequest(engine, job, request);
  const fields = ['cron', 'timeZone', 'input', 'tenant'] as const;
  const saved = await changeRow(engine, {
    rowId: findRowId(job.name, settings.key),
    build: (row) => buildReplacement(engine, settings, row),
    isDone: (row) => fields.every((field) => row?.[field] === settings[field]),
  });
  return createScheduleView(parseDynamicRow(saved) as DynamicRow);
}

/** It reads all fields before its first `await`, because the caller may reuse the object for another request. */
async function checkScheduleRequest(
  { store, clock }: SchedulePorts,
  job: JobDefinition,
  request: ScheduleRequest<unknown>,
): Promise<SavedSettings> {
  const names = { key: true, cron: true, timeZone: true, input: true } as const;
  checkRequestFields<object>(`a schedule of job "${job.name}"`, request, names, requestAdvice);
  const { key, cron, timeZone = 'UTC', input } = request;
  checkText(job.name, 'key', key);
  checkText(job.name, 'cron', cron);
  checkText(job.name, 'timeZone', timeZone);
  checkTiming(`schedule ${JSON.stringify(key)} of job "${job.name}"`, { cron, timeZone });
  // We check the request that a run would make, so that a bad group or tenant is refused now, and not at the first run.
  const jobKey = formatJobKey({ name: formatDynamicName(key) }, clock.now());
  const { json, tenant } = await checkRequest(job, { key: jobKey, input });
  const size = countBytes(json);
  if (size > jobSizes.inlineInput)
    throw fatal(
      'input-too-large',
      `a schedule's input may have at most ${jobSizes.inlineInput} bytes of JSON, got ${size}. Store the data in a table, and put its key into the input`,
      { facts: { job: job.name, size } },
    );
  await requireOpenTenants(store, [{ tenant }]);
  return { name: job.name, key, cron, timeZone, input: json, tenant };
}

/** Hints for the error message if a request has an option that belongs elsewhere, or comes from another tool. */
const requestAdvice = {
  nextRunAt: 'Pass only the key, cron, timeZone and input of a saved schedule',
  overlap: 'Set it in allowSchedules, for all schedules of the job',
  catchUp: 'Set it in allowSchedules, for all schedules of the job',
  tenant:
    'A schedule belongs to the tenant of its input, as the job\'s setting "tenant" computes it',
  timezone: 'Use timeZone',
  tz: 'Use timeZone',
  pattern: 'Use cron',
};

/** @throws Failure `schedule-invalid` */
function checkText(jobName: string, field: keyof ScheduleRequest<unknown>, text: unknown): string {
  const subject = `"${field}" in a schedule of job "${jobName}"`;
  const size = typeof text === 'string' ? countBytes(text) : undefined;
  if (size === undefined || size === 0 || size > maxTextBytes) {
    const got = size === undefined ? String(text === null ? null : typeof text) : `${size} bytes`;
    throw scheduleFailure(subject, `must be a string of 1 to ${maxTextBytes} bytes, got ${got}`);
  }
  return checkKeyText(text, 'schedule-invalid', subject);
}

function findRowId(jobName: string, key: unknown): string {
  return createScheduleRowId(jobName, checkText(jobName, 'key', key));
}

/**
 * Builds the write that gives a row these settings. New times start now, and unchanged times keep their place.
 *
 * @throws Failure `schedule-invalid` if the schedule belongs to another tenant
 */
function buildReplacement(
  ports: SchedulePorts,
  settings: SavedSettings,
  row: Row | undefined,
): StoreWrite {
  const old = parseDynamicRow(row);
  if (old?.tenant !== undefined && settings.tenant !== undefined && old.tenant !== settings.tenant)
    throw otherTenantFailure(settings);
  const hasSameTimes = old?.cron === settings.cron && old.timeZone === settings.timeZone;
  const startsAt = hasSameTimes ? old.startsAt : ports.clock.now();
  // A tombstone has `handledUntil` too.
  const handledUntil = row?.['handledUntil'] as Instant | undefined;
  const earlier = [...(old?.replaced ?? [])];
  if (old && !hasSameTimes)
    earlier.push({
      cron: old.cron,
      timeZone: old.timeZone,
      startsAt: old.startsAt,
      replacedAt: startsAt,
    });
  const replaced = earlier.filter((times) => hasOverdueRun(times, handledUntil));
  const [first = { ...settings, startsAt }] = replaced;
  const dueAt = findNextRunTime(first, findPosition(first, handledUntil));
  return buildSave(ports, settings, { startsAt, dueAt, ...(replaced.length > 0 && { replaced }) });
}

function otherTenantFailure({ name, key }: SavedSettings): Failure {
  return scheduleFailure(
    `schedule ${JSON.stringify(key)} of job "${name}"`,
    "belongs to another tenant. All tenants share a job's schedule keys, so include the tenant's id in the key",
  );
}

/** Returns the schedules' views, in which a closed tenant's schedule has no next run. */
async function describeSchedules(
  store: Store,
  rows: readonly DynamicRow[],
): Promise<ScheduleView[]> {
  const closures = await readClosures(store, rows);
  return rows
    .map(createScheduleView)
    .map((view) => (closures.has(view.tenant) ? { ...view, nextRunAt: undefined } : view));
}

export function createScheduleView(row: DynamicRow): ScheduleView {
  const { key, cron, timeZone, tenant, lastRunTime, skippedRuns = 0 } = row;
  const name = formatDynamicName(key);
  return {
    key,
    cron,
    timeZone,
    input: JSON.parse(row.input),
    tenant,
    nextRunAt: findNextRunTime(row, findPosition(row, row.handledUntil)),
    lastJobKey: lastRunTime === undefined ? undefined : formatJobKey({ name }, lastRunTime),
    skippedRuns,
  };
}

function listSchedulesOfJob(
  { store }: Engine,
  job: JobDefinition,
  filter: ScheduleFilter,
): Cursor<ScheduleView> {
  checkRequestFields('jobs.listSchedules', filter, { tenant: true });
  // A tenant that is `undefined` by mistake must not list the schedules of all tenants.
  const tenant = 'tenant' in filter ? checkTenant(filter.tenant) : undefined;
  if (tenant !== undefined && job.tenant === undefined)
    throw settingFailure(
      `job "${job.name}" has no setting "tenant", so its schedules can't be listed by one. Give the job that setting`,
    );
  return createCursor(() => readSchedules(store, job.name, tenant));
}

async function* readSchedules(
  store: Store,
  jobName: string,
  tenant: string | undefined,
): AsyncGenerator<ScheduleView> {
  for await (const rowIds of listRowIds(store, listScheduleQueries(jobName, tenant))) {
    const rows = await Promise.all(rowIds.map((rowId) => readDynamicRow(store, rowId)));
    // The index can lag, so we check the tenant in each schedule's own row.
    const matches = (row: DynamicRow) => tenant === undefined || row.tenant === tenant;
    yield* await describeSchedules(store, rows.filter((row) => row !== undefined).filter(matches));
  }
}

/** Returns the index queries that together find a job's schedules, or those of one tenant. */
export function listScheduleQueries(jobName: string, tenant?: string): readonly RowQuery[] {
  const prefix = formatIncarnationPrefix(jobName);
  return shards.map((shard) =>
    tenant === undefined
      ? { index: listIndex.index, pk: formatListKey(formatCollectionName(jobName), shard) }
      : { index: tenantIndex.index, pk: formatTenantKey(tenant, shard), prefix },
  );
}

/**
 * Yields the schedules' ids in pages. Saving a schedule moves its entry to the end of its shard, so we don't miss a
 * schedule that is saved meanwhile, but we may come across it twice.
 */
async function* listRowIds(store: Store, queries: readonly RowQuery[]): AsyncGenerator<string[]> {
  const seen = new Set<string>();
  const page: string[] = [];
  for (const query of queries)
    for await (const entry of store.query(tables.jobs, { ...query, pageSize })) {
      const rowId = parseScheduleRowId(entry);
      if (!seen.has(rowId)) page.push(rowId);
      seen.add(rowId);
      if (page.length === pageSize) yield page.splice(0);
    }
  yield page;
}
