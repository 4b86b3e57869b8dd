import type { Envelope } from '../../core/cloud-event.ts';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { tryCommit } from '../../core/ports/commit.ts';
import type {
  JsonableWrite,
  Row,
  StoreCondition,
  StoreWrite,
  WrittenFields,
} from '../../core/ports/store.ts';
import { type PrimaryKey, resolveTable, type TableReference } from '../../core/ports/table.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { checkSettingNames } from '../../core/setting-names.ts';
import { type Instant, timeToLive } from '../../core/time.ts';
import { copyArgument } from '../../core/values/copy-argument.ts';
import { rowFormat } from '../../core/values/dynamodb-json.ts';
import { checkValue } from '../../core/values/values.ts';
import type { KeyOf } from '../../jobs/tables/define-table.ts';
import { parseItem } from '../../jobs/tables/items.ts';
import { refuseUnlistedInRow } from '../../jobs/tables/unlisted-writes.ts';
import type { EventFrom, EventSelection } from './event-source.ts';
import {
  type BaseDefinition,
  computeChange,
  invalidChangeFailure,
  type Projection,
  type ProjectionContext,
  type ProjectionResult,
  type ProjectionSettings,
  resolveProjectionSettings,
  type Skip,
} from './projection.ts';

/**
 * The change that an event makes in a `snapshotProjection`: `put` creates or replaces the job's row, and `remove`
 * removes it. All events of one job must use the same `key`, and no other job may use that key.
 */
export type SnapshotChange<Key = KeyOf<string>> = { readonly key: Key } & (
  | { readonly kind: 'put'; readonly fields: WrittenFields }
  | { readonly kind: 'remove' }
);

/**
 * Defines a projection that keeps one row for each job in one of your tables, such as the status of each export. For
 * each event, your `change` function returns the job's new row. List the result in the `projections` of a consumer.
 *
 * An event replaces the row only if it comes from a newer version of the job, so a late or repeated event can't
 * overwrite newer data. Each event costs one DynamoDB write.
 *
 * If the table comes from `defineTable`, each new row is checked against the table's schema. If the schema refuses the
 * row, the event fails with `item-invalid`.
 *
 * A `remove` change doesn't delete the row immediately. It leaves a marker for 36 days, a row with the field
 * `_removed`, so that a late event can't bring the row back.
 *
 * Your rows can't use the field names `_removed`, `_job`, `_incarnation` and `_version`, which lanekeeper reserves.
 *
 * @throws Failure `setting-invalid` or `job-not-defined`
 * @example
 * export const statuses = snapshotProjection({
 *   events: exportJob,
 *   name: 'statuses',
 *   table: 'statuses',
 *   change: (event) => ({
 *     kind: 'put',
 *     key: { pk: event.job.id, sk: 'row' },
 *     fields: { type: event.type },
 *   }),
 * });
 */
export function snapshotProjection<
  const S extends EventSelection,
  const T extends TableReference = string,
  Change extends SnapshotChange<KeyOf<T>> | Skip = SnapshotChange<KeyOf<T>>,
>(
  // The compiler infers `Change` from the first type. The second type then checks that DynamoDB can store its fields.
  settings: ProjectionSettings<S, Change, T> &
    ProjectionSettings<S, NoInfer<JsonableWrite<Change>>, T>,
): Projection<EventFrom<S>> {
  checkSettingNames<ProjectionSettings<S, Change, T>>('snapshotProjection', settings, {
    name: true,
    events: true,
    table: true,
    change: true,
  });
  return Object.freeze<SnapshotDefinition>({
    ...resolveProjectionSettings<S, SnapshotChange<PrimaryKey>>(settings),
    kind: 'snapshot',
  });
}

export interface SnapshotDefinition extends BaseDefinition<SnapshotChange<PrimaryKey>> {
  readonly kind: 'snapshot';
}

/** Writes the event's change to the row for its job, unless that row already has this version or a newer one. */
export async function applySnapshot(
  { backend, scope }: ProjectionContext,
  snapshot: SnapshotDefinition,
  envelope: Envelope,
): Promise<ProjectionResult> {
  const change = await computeChange(snapshot, envelope, ['put', 'remove']);
  if (change === undefined) return { kind: 'skipped' };
  if (change.kind === 'put') {
    const { name, definedTable } = snapshot;
    checkFields(name, change.fields);
    const row = { ...change.fields, ...change.key };
    if (definedTable) {
      const subject = `the row of projection "${name}"`;
      const parsed = await parseItem(definedTable, copyArgument(row), () => subject);
      await refuseUnlistedInRow(definedTable, subject, { given: row, parsed });
    }
  }

  const { subject: job, incarnation, version } = envelope;
  const jobVersion = { job, incarnation, version };
  const write = buildSnapshotWrite(snapshot.table, change, jobVersion, backend.clock.now());
  const commit = await tryCommit(backend, [write], scope);
  if (commit.kind === 'committed') return { kind: 'applied' };

  const conflict = explainRowConflict(commit.row ?? {}, jobVersion);
  if (conflict.kind === 'shared') throw sharedKeyFailure(snapshot.name, job, conflict.owner);
  // `tryCommit` sends the write again if it gets no clear answer. If the row then has this very version, we assume that
  // our own first send has written it, so the event is not a duplicate.
  return conflict.kind === 'duplicate' && commit.wasResent ? { kind: 'applied' } : conflict;
}

const reservedFields = ['_job', '_incarnation', '_version', '_removed'] as const;

function checkFields(projection: string, fields: WrittenFields): void {
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
    throw invalidChangeFailure(
      projection,
      `your change() function returned the kind 'put', but its "fields" is not an object. Return { kind: 'put', key, fields: { … } } to write the row, or { kind: 'remove', key } to delete it`,
    );
  const subject = `the row of projection "${projection}"`;
  checkValue(fields, {
    code: 'projection-change-invalid',
    subject,
    name: 'fields',
    format: rowFormat,
  });
  const field = reservedFields.find((name) => Reflect.get(fields, name) !== undefined);
  if (field === undefined) return;
  throw fatal(
    'projection-field-reserved',
    `projection "${projection}" writes the field "${field}", which lanekeeper reserves. Give it another name`,
    { facts: { projection, field } },
  );
}

interface JobVersion {
  readonly job: string;
  /** Rises if the job is deleted and created again, in which case `version` starts again from the beginning. */
  readonly incarnation: string;
  readonly version: number;
}

/**
 * Builds a write that succeeds only if the row is absent, or has an older version of the same job. Each condition has a
 * `guard`, which is just a label for tests and diagnostics.
 */
export function buildSnapshotWrite(
  table: TableReference,
  change: SnapshotChange<PrimaryKey>,
  { job, incarnation, version }: JobVersion,
  now: Instant,
): StoreWrite {
  const { name, timeToLiveAttribute } = resolveTable(table);
  const sameJob: StoreCondition = { kind: 'equals', field: '_job', value: job, guard: 'job' };
  const alternatives: StoreCondition[][] = [
    [{ kind: 'absent', guard: 'new' }],
    [sameJob, { kind: 'less', field: '_incarnation', value: incarnation, guard: 'incarnation' }],
    [
      sameJob,
      { kind: 'equals', field: '_incarnation', value: incarnation, guard: 'incarnation' },
      { kind: 'less', field: '_version', value: version, guard: 'version' },
    ],
  ];
  // The marker for a removed row stays for as long as an older event can arrive, so that the row can't come back.
  const removalMarker = {
    _removed: true,
    [timeToLiveAttribute]: timeToLive(now, durations.recordRetention),
  };
  const fields = change.kind === 'put' ? change.fields : removalMarker;
  return {
    table: name,
    key: change.key,
    when: [{ kind: 'any', alternatives, guard: 'newer' }],
    kind: 'put',
    fields: { ...(fields as Row), _job: job, _incarnation: incarnation, _version: version },
  };
}

type RowConflict =
  | { readonly kind: 'duplicate' | 'stale' }
  /** The row belongs to another job. Without an `owner`, no snapshot projection wrote it. */
  | { readonly kind: 'shared'; readonly owner: string | undefined };

/** Explains why DynamoDB refused to replace this row. */
function explainRowConflict(row: Row, { job, incarnation, version }: JobVersion): RowConflict {
  const owner = typeof row['_job'] === 'string' ? row['_job'] : undefined;
  if (owner !== job) return { kind: 'shared', owner };
  const isSameVersion = row['_incarnation'] === incarnation && row['_version'] === version;
  return { kind: isSameVersion ? 'duplicate' : 'stale' };
}

function sharedKeyFailure(projection: string, job: string, owner: string | undefined): Failure {
  const row =
    owner === undefined ? 'a row that the projection did not write' : `the row for job ${owner}`;
  return fatal(
    'projection-key-shared',
    `projection "${projection}" can't write the row for job ${job}, because that would overwrite ${row}. Each job needs its own row, so include event.job.id in the key that your change() function returns`,
    { facts: { projection, job, owner: owner ?? 'none' } },
  );
}
