import type { JobId } from '../../../../lib/core/ids.ts';
import { jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../../lib/core/stored/names.ts';
import type { TelemetryEvent } from '../../../../lib/core/telemetry/telemetry-event.ts';
import type { Instant } from '../../../../lib/core/time.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import type { Faults } from '../../../../lib/local/faults/faults.ts';
import type { Effect } from '../../../../lib/local/recorder.ts';
import { toRecordedJob } from '../../../../lib/local/simulation/recorded-writes.ts';

/** Watches a run for violations of one guarantee. Each method returns a description if it finds one. */
export interface Checker {
  checkEffect?(effect: Effect): string | undefined;
  /** Runs after `checkEffect`, for each existing job that a commit has changed. */
  checkJobChange?(change: JobChange): string | undefined;
  checkTelemetry?(event: TelemetryEvent): string | undefined;
  /** Runs when the schedules are stopped, and should have handled each run up to `end`. */
  checkCaughtUp?(end: Instant): string | undefined;
  /** Runs once no work is left. */
  checkEnd?(): string | undefined;
}

export interface JobChange {
  readonly actor: string;
  readonly before: JobRow;
  readonly after: JobRow;
}

export type RowTransition = Pick<JobChange, 'before' | 'after'>;

/** Invariants by their names. Each returns whether a change of a job's row keeps it. */
export type RowRules = Readonly<Record<string, (transition: RowTransition) => boolean>>;

/** Includes the changes of a transaction that is decided, but not visible yet. */
export function readJob({ store }: LocalParts, id: JobId): JobRow | undefined {
  return toRecordedJob(store.decidedRow(tables.jobs, jobRowKey(id)));
}

export function formatJobState({ status, generation, version }: JobRow): string {
  return `${status} (generation ${generation}, version ${version})`;
}

export function isClaim({ before, after }: JobChange): boolean {
  return after.status === 'running' && after.generation !== before.generation;
}

/** Whether the write ends an attempt because its lease has expired. */
export function isCrash({ before, after }: RowTransition): boolean {
  return after.crashes > before.crashes;
}

export const isJobWorker = (actor: string): boolean => actor.startsWith('job-');

/** Whether any of these faults has triggered so far. */
export function hadFault({ faults }: LocalParts, ...kinds: readonly (keyof Faults)[]): boolean {
  return faults.triggered.some(({ kind }) => kind !== 'thaw' && kinds.includes(kind));
}

/** Returns the jobs that an effect has created or changed, as they are afterwards. */
export function findWrittenJobs(effect: Effect): readonly JobRow[] {
  if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return [];
  const { oldRows, newRows } = effect;
  return newRows.flatMap((row, index) =>
    row === oldRows[index] ? [] : (toRecordedJob(row) ?? []),
  );
}
