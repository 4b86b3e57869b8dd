import type { JobId } from '../../core/ids.ts';
import { tables } from '../../core/resources.ts';
import type { TelemetryEvent } from '../../core/telemetry-event.ts';
import { isJobRow, type JobRow, jobRowKey, parseJobRow } from '../../jobs/job-row.ts';
import type { Condition, Row, Write } from '../../ports/store.ts';
import type { LocalParts } from '../assemble.ts';
import { evaluateCondition } from '../dynamodb/apply-write.ts';
import type { Faults } from '../faults/faults.ts';
import type { Effect } from '../recorder.ts';

/** Watches a run for violations of one guarantee. Each method returns a description if it finds one. */
export interface Checker {
  checkEffect?(effect: Effect): string | undefined;
  /** Runs after `checkEffect`, for each existing job that a commit has changed. */
  checkJobChange?(change: JobChange): string | undefined;
  checkTelemetry?(event: TelemetryEvent): string | undefined;
}

export interface JobChange {
  readonly actor: string;
  readonly before: JobRow;
  readonly after: JobRow;
}

export type RowTransition = Pick<JobChange, 'before' | 'after'>;

/** Invariants by their names. Each returns whether a change of a job's row keeps it. */
export type RowRules = Readonly<Record<string, (transition: RowTransition) => boolean>>;

/** Returns `undefined` for any row that is not a job. */
export function toJob(row: Row | undefined): JobRow | undefined {
  return row !== undefined && isJobRow(row) ? parseJobRow(row) : undefined;
}

/** Includes the changes of a transaction that is decided, but not visible yet. */
export function readJob({ store }: LocalParts, id: JobId): JobRow | undefined {
  return toJob(store.decidedRow(tables.jobs, jobRowKey(id)));
}

export function formatJobState({ status, generation, version }: JobRow): string {
  return `${status} (generation ${generation}, version ${version})`;
}

export function isClaim({ before, after }: JobChange): boolean {
  return after.status === 'running' && after.generation !== before.generation;
}

export const isJobWorker = (actor: string): boolean => actor.startsWith('commands-');

export const isProgressWrite = (write: Write): boolean =>
  write.kind === 'update' && 'progress' in (write.set ?? {});

export const isRenewalWrite = (write: Write): boolean =>
  write.when.some(({ guard }) => guard === 'longer-lease');

/** Whether any of these faults has triggered so far. */
export function hadFault({ faults }: LocalParts, ...kinds: readonly (keyof Faults)[]): boolean {
  return faults.triggered.some(({ kind }) => kind !== 'thaw' && kinds.includes(kind));
}

export function findFailedConditions(
  conditions: readonly Condition[] = [],
  row?: Row,
): readonly Condition[] {
  return conditions.filter((condition) => !evaluateCondition(condition, row));
}

/** Returns the jobs that an effect has created or changed, as they are afterwards. */
export function findWrittenJobs(effect: Effect): readonly JobRow[] {
  if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return [];
  const { oldRows, newRows } = effect;
  return newRows.flatMap((row, index) => (row === oldRows[index] ? [] : (toJob(row) ?? [])));
}
