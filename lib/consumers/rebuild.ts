import { settingFailure } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import type { InvocationScope } from '../core/invocation-scope.ts';
import { tables } from '../core/resources.ts';
import { checkSettingNames } from '../core/setting-names.ts';
import { addDuration, type Duration, minutes } from '../core/time.ts';
import { isJobRow, type JobRow, parseJobId } from '../jobs/job-row.ts';
import { parseJobRowOrReport } from '../jobs/malformed-rows.ts';
import { type Backend, overrideBackend } from '../ports/backend.ts';
import type { Key, Row } from '../ports/store.ts';
import { requireTable } from '../queue/options.ts';
import { ignoreObserverErrors } from '../telemetry/instrument.ts';
import {
  applyDelta,
  cursorKey,
  type DeltaDefinition,
  getConsumerEvents,
  parseCursorSequence,
} from './delta-projection.ts';
import {
  getProjectionDefinition,
  type Projection,
  type ProjectionContext,
  type ProjectionDefinition,
  requireProjectionTables,
} from './projection.ts';
import { applySnapshot, type SnapshotDefinition } from './snapshot-projection.ts';

/** Options of {@link rebuildProjections}. */
export interface RebuildSettings {
  /** Where an earlier call stopped, or the segment of one of several parallel workers. @default the entire table */
  readonly cursor?: RebuildCursor;
  /** After this time, the call finishes its current job and returns. @default minutes(14), below Lambda's limit */
  readonly timeLimit?: Duration;
  /**
   * Stops the rebuild from outside: once `scope.isOpen()` returns false, the next write throws instead.
   * @default only `timeLimit` stops it
   */
  readonly scope?: InvocationScope;
}

/** A position in a parallel scan of the table `jobs`. Segments count from 0. */
export interface RebuildCursor {
  readonly segment: number;
  readonly totalSegments: number;
  readonly after?: Key;
}

/** The result of one call of {@link rebuildProjections}. */
export interface RebuildResult {
  /** How many jobs were read. */
  readonly jobs: number;
  /**
   * Jobs whose row no longer has the events that a projection needs, is malformed, or was written by a newer
   * deployment. After 1,000 of them the call returns with a cursor, so that the list doesn't fill the memory.
   */
  readonly incomplete: readonly JobId[];
  /** The cursor for the next call. Undefined at the end of the segment. */
  readonly next: RebuildCursor | undefined;
}

const maxIncompleteJobs = 1_000;

/**
 * Applies the events that are stored in the table `jobs` to projections. To start from scratch, use an empty table.
 *
 * Consumers can keep running: both use the same conditional writes, so no event counts twice and no row gets older.
 *
 * @throws Failure `projection-not-defined`, `setting-invalid` or `table-unknown`, or the error of a projection's code
 * @example
 * let cursor: RebuildSettings['cursor'] = { segment: 0, totalSegments: 1 };
 * while (cursor) cursor = (await rebuildProjections([board], backend, { cursor })).next;
 */
export async function rebuildProjections(
  projections: readonly Projection<never>[],
  backend: Backend,
  settings: RebuildSettings = {},
): Promise<RebuildResult> {
  checkSettingNames('rebuildProjections', settings, { cursor: true, timeLimit: true, scope: true });
  const { cursor = { segment: 0, totalSegments: 1 }, timeLimit = minutes(14), scope } = settings;
  const definitions = projections.map(getProjectionDefinition);
  checkCursor(cursor);
  for (const definition of definitions) requireProjectionTables(definition, backend);
  requireTable(tables.jobs, 'a rebuild', backend);

  const observe = ignoreObserverErrors(backend.observe);
  const context = { backend: overrideBackend(backend, { observe }), scope };
  const deadline = addDuration(backend.clock.now(), timeLimit);
  const incomplete: JobId[] = [];
  let jobs = 0;
  for await (const row of backend.store.scan(tables.jobs, cursor)) {
    if (!isJobRow(row)) continue;
    jobs += 1;
    // The id comes from the key, which even a malformed row has.
    const id = parseJobId(row);
    const isComplete = await rebuildJob(context, definitions, row);
    if (!isComplete) incomplete.push(id);
    if (backend.clock.now() >= deadline || incomplete.length === maxIncompleteJobs)
      return { jobs, incomplete, next: { ...cursor, after: getRowKey(row) } };
  }
  return { jobs, incomplete, next: undefined };
}

function checkCursor({ segment, totalSegments }: RebuildCursor): void {
  const areIntegers = Number.isSafeInteger(segment) && Number.isSafeInteger(totalSegments);
  if (areIntegers && segment >= 0 && segment < totalSegments) return;
  throw settingFailure(
    `cursor.segment must be a whole number of at least 0 and below totalSegments (${totalSegments}), got ${segment}`,
  );
}

/** Applies one job's events to all projections. Like its steps, it returns whether the row had all events needed. */
async function rebuildJob(
  context: ProjectionContext,
  projections: readonly ProjectionDefinition[],
  row: Row,
): Promise<boolean> {
  const job = parseJobRowOrReport(context.backend, row);
  if (job === undefined) return false;
  let areAllComplete = true;
  for (const projection of projections) {
    const isComplete =
      projection.kind === 'snapshot'
        ? await rebuildSnapshot(context, projection, job)
        : await rebuildDelta(context, projection, job);
    areAllComplete &&= isComplete;
  }
  return areAllComplete;
}

/** Applies only the newest event that the snapshot doesn't skip, since older ones would be refused. */
async function rebuildSnapshot(
  context: ProjectionContext,
  snapshot: SnapshotDefinition,
  job: JobRow,
): Promise<boolean> {
  for (const envelope of getConsumerEvents(job).toReversed()) {
    const result = await applySnapshot(context, snapshot, envelope);
    if (result.kind !== 'skipped') return true;
  }
  // Nothing is missing if the row still has all its events, or if an operator erased them on purpose.
  return job.events.length === job.lastEvent || job.erasedAt !== undefined;
}

/** Applies the job's events that the projection has not applied yet, in order. */
async function rebuildDelta(
  context: ProjectionContext,
  delta: DeltaDefinition,
  job: JobRow,
): Promise<boolean> {
  if (!delta.source.selectsJob(job.kind)) return true;
  const key = cursorKey(delta, job.id, job.incarnation);
  const cursor = await context.backend.store.read(delta.cursorTable.name, key);
  const lastApplied = parseCursorSequence(cursor);
  const pending = getConsumerEvents(job).filter(({ sequence }) => sequence > lastApplied);
  if (pending.length === 0) return job.lastEvent <= lastApplied;
  for (const envelope of pending) {
    const result = await applyDelta(context, delta, envelope);
    if (result.kind === 'blocked') return false;
  }
  return true;
}

const getRowKey = ({ pk, sk }: Row): Key => ({ pk: String(pk), sk: String(sk) });
