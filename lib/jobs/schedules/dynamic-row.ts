/*
 * The row of a dynamic schedule in the table `jobs`, and the writes that change it. This file doesn't load the cron
 * library, so that the erasure of a tenant can use it too.
 *
 * The row has two parts with different writers. Saving writes the *settings*, and gives the row a new `incarnation`.
 * Handling a run writes the *progress*, on the condition that the incarnation is unchanged. Saving never moves
 * `handledUntil`, so however late a save arrives, it can't make a run due again that has been handled.
 */

import { backendOutage } from '../../core/failures/backend-errors.ts';
import { commitWithRetry } from '../../core/ports/commit.ts';
import type { Row, Store, StoreCondition, StoreWrite } from '../../core/ports/store.ts';
import { formatDueKey, formatListKey, getShard } from '../../core/stored/index-keys.ts';
import { tables } from '../../core/stored/names.ts';
import {
  createScheduleRowId,
  dynamicRowKey,
  formatCollectionName,
  formatIncarnationPrefix,
} from '../../core/stored/schedule-keys.ts';
import { days, type Instant, timeToLive } from '../../core/time.ts';
import type { Engine } from '../engine/engine.ts';
import { buildTenantFields, type TenantFields } from '../row/tenant-row.ts';
import type { SchedulePorts } from '../submit/schedule-manager.ts';
import type { Timing } from './cron.ts';
import type { ScheduleRow } from './schedule-rows.ts';

/** What the user's request decides. */
export interface SavedSettings extends Timing {
  /** The job's name. */
  readonly name: string;
  readonly key: string;
  /** As canonical JSON. */
  readonly input: string;
  readonly tenant?: string | undefined;
}

export interface DynamicRow
  extends SavedSettings,
    TenantFields,
    Partial<Omit<ScheduleRow, keyof Timing>> {
  /** Changes whenever the schedule is saved or removed. */
  readonly incarnation: string;
  readonly savedAt: Instant;
  /** When the schedule got its current `cron` and `timeZone`. Earlier times are not runs of this schedule. */
  readonly startsAt: Instant;
  /** The earlier times that still had an overdue run when they were replaced, oldest first. */
  readonly replaced?: readonly ReplacedTimes[];
  /** The time of the next run, which is the sort key of the index `due`. It can be too early after a save. */
  readonly dueAt: Instant;
}

/** The runs of this expression after `startsAt`, and up to `replacedAt`, are reported as skipped unless they were handled. */
export interface ReplacedTimes extends Timing {
  readonly startsAt: Instant;
  readonly replacedAt: Instant;
}

/** A change may need several tries, because other callers can change the row between our read and our write. */
const maxTries = 8;

/** A removal leaves a *tombstone*, which keeps the progress for this long, and refuses a delayed creation. */
const tombstoneRetention = days(1);

/** Returns `undefined` for a missing row and for a tombstone. */
export function parseDynamicRow(row: Row | undefined): DynamicRow | undefined {
  return row?.['cron'] === undefined ? undefined : (row as unknown as DynamicRow);
}

export async function readDynamicRow(store: Store, rowId: string): Promise<DynamicRow | undefined> {
  return parseDynamicRow(await store.read(tables.jobs, dynamicRowKey(rowId)));
}

/** Returns the time after which the schedule's next run comes. */
export function findPosition(
  { startsAt }: Pick<DynamicRow, 'startsAt'>,
  handledUntil: Instant | undefined,
): Instant {
  return Math.max(startsAt, handledUntil ?? 0) as Instant;
}

export function buildSave(
  { clock, random }: SchedulePorts,
  settings: SavedSettings,
  times: Pick<DynamicRow, 'startsAt' | 'dueAt' | 'replaced'>,
): StoreWrite {
  const { tenant, ...others } = settings;
  const { name, key } = settings;
  const rowId = createScheduleRowId(name, key);
  const set = {
    ...others,
    ...times,
    ...buildTenantFields(rowId, tenant),
    incarnation: formatIncarnationPrefix(name) + random.ulid(),
    savedAt: clock.now(),
    dueKey: formatDueKey(`schedule#${name}`, getShard(rowId)),
    listKey: formatListKey(formatCollectionName(name), getShard(rowId)),
    // The relay has to see the schedule, to notice if the deployed job doesn't allow it.
    needsRelay: true,
  };
  const remove = ['ttl', ...['tenant', 'tenantKey', 'replaced'].filter((field) => !(field in set))];
  return { table: tables.jobs, key: dynamicRowKey(rowId), when: [], kind: 'update', set, remove };
}

/** Turns the row into a tombstone, which has nothing that the user has saved, and is in no index. */
export function buildRemoval({ clock, random }: SchedulePorts, rowId: string): StoreWrite {
  const set = { incarnation: random.ulid(), ttl: timeToLive(clock.now(), tombstoneRetention) };
  const remove = [
    ...['name', 'key', 'cron', 'timeZone', 'input', 'tenant', 'savedAt', 'startsAt', 'replaced'],
    ...['skippedRuns', 'lost', 'dueKey', 'dueAt', 'listKey', 'tenantKey', 'needsRelay'],
  ];
  return { table: tables.jobs, key: dynamicRowKey(rowId), when: [], kind: 'update', set, remove };
}

/** The condition that nobody has saved or removed the schedule since we read its row, which may have been missing. */
export function isUnchanged(row: { readonly incarnation?: unknown } | undefined): StoreCondition {
  const common = { field: 'incarnation', guard: 'schedule-unchanged' };
  return row === undefined
    ? { ...common, kind: 'absent' }
    : { ...common, kind: 'equals', value: String(row.incarnation) };
}

/** The condition that the schedule is missing, has no tenant, or has this one. */
export function hasNoOtherTenant(tenant: string): StoreCondition {
  const common = { field: 'tenant', guard: 'schedule-owner' };
  const hasNone: StoreCondition = { ...common, kind: 'absent' };
  const hasSame: StoreCondition = { ...common, kind: 'equals', value: tenant };
  return { kind: 'any', alternatives: [[hasNone], [hasSame]], guard: common.guard };
}

/** A change of one schedule outside a transaction. */
interface RowChange {
  readonly rowId: string;
  /** Returns the write for the row as it is now, or `undefined` if that row should stay as it is. */
  build(row: Row | undefined): StoreWrite | undefined;
  /** Whether a row that has changed since we read it is what we wanted, so that we need not write again. */
  isDone(row: DynamicRow | undefined): boolean;
}

/**
 * Changes a schedule, and returns its row after the change. The write requires the row that we have read. Otherwise:
 * 1. A call saves the schedule, but its request is delayed, so the call sends it again and returns.
 * 2. A second call replaces or removes the schedule.
 * 3. The delayed request arrives, and brings the old settings back.
 *
 * @throws Failure `change-unconfirmed`
 */
export async function changeRow(engine: Engine, change: RowChange): Promise<Row | undefined> {
  let row = await engine.store.read(tables.jobs, dynamicRowKey(change.rowId));
  for (let tries = 0; tries < maxTries; tries++) {
    const write = change.build(row);
    if (write === undefined) return row;
    const writes = [{ ...write, when: [isUnchanged(row)] }];
    const commit = await commitWithRetry(engine, writes, engine.scope);
    if (commit.kind === 'unconfirmed') break;
    row = commit.row;
    if (commit.kind === 'committed' || change.isDone(parseDynamicRow(row))) return row;
  }
  throw backendOutage(
    'change-unconfirmed',
    `could not confirm the change to schedule ${change.rowId}, which may or may not have taken effect. It is safe to repeat the call`,
  );
}

/**
 * Removes a schedule. This works even if its job is no longer deployed.
 *
 * @param matches - selects the schedule to remove, and is asked again if the schedule changes meanwhile. By default, we
 * leave a tombstone even for a missing schedule, because the request that creates it may still be on its way
 */
export async function removeSchedule(
  engine: Engine,
  rowId: string,
  matches: (row: DynamicRow | undefined) => boolean = () => true,
): Promise<void> {
  await changeRow(engine, {
    rowId,
    build: (row) => (matches(parseDynamicRow(row)) ? buildRemoval(engine, rowId) : undefined),
    isDone: (row) => row === undefined,
  });
}
