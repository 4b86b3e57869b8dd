import { durations } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { hasEnded, type JobRow } from '../../../lib/jobs/row/job-row.ts';
import { isCancelOfFailure, isSave, rowRules } from '../simulation/checkers/check-rows.ts';
import type { RowTransition } from '../simulation/checkers/checker.ts';
import { hasFailedUnexpectedly } from '../simulation/checkers/step-rules.ts';

/** The role of the sender of a write. */
export type Writer =
  | {
      readonly kind: 'claimer';
      readonly attemptId: string;
      /** Of its job message. */
      readonly version: number;
      readonly codeVersion?: number;
    }
  | {
      readonly kind: 'owner';
      readonly attemptId: string;
      readonly generation: number;
      /** Whether `failures` must rise if the owner makes the job wait for a retry. */
      readonly hasFailed?: boolean;
    }
  /** The timer or a worker that has found an expired lease. `now` comes from its own clock, which may be skewed. */
  | { readonly kind: 'finder'; readonly now: number }
  | { readonly kind: 'caller' | 'operator' | 'sweeper' | 'sender' | 'timer' | 'relay' };

interface CommittedWrite extends RowTransition {
  readonly writer: Writer;
}

export function findViolatedRules(write: CommittedWrite): readonly string[] {
  return Object.keys(rules).filter((rule) => !rules[rule]?.(write));
}

/** Unlike the simulation, the model knows the sender of each write, so it can check more. */
const rules: Readonly<Record<string, (write: CommittedWrite) => boolean>> = {
  'only the current attempt writes as the owner': ({ before, writer }) =>
    writer.kind !== 'owner' ||
    (before.status === 'running' &&
      before.generation === writer.generation &&
      before.attemptId === writer.attemptId),

  'a crash waits for the end of the lease plus the clock skew': ({ before, writer }) =>
    writer.kind !== 'finder' ||
    (before.status === 'running' && before.leaseUntil + durations.clockSkew < writer.now),

  'only the newest job message runs a job': ({ before, writer }) =>
    writer.kind !== 'claimer' || writer.version === before.queuedVersion,

  'a cancel request prevents new attempts': ({ before, after, writer }) =>
    writer.kind !== 'claimer' ||
    after.status !== 'running' ||
    before.cancelRequestedAt === undefined,

  'a cancel request lets the owner only complete or cancel the job': ({ before, after, writer }) =>
    writer.kind !== 'owner' ||
    before.cancelRequestedAt === undefined ||
    ['running', 'succeeded', 'cancelled'].includes(after.status),

  'an operator who stops a running job raises its generation': ({ before, after, writer }) =>
    writer.kind !== 'operator' ||
    before.status !== 'running' ||
    after.status === 'running' ||
    after.generation === before.generation + 1,

  'older code never runs a job': ({ after, writer }) =>
    writer.kind !== 'claimer' || (writer.codeVersion ?? 1) >= (after.codeVersion ?? 1),

  ...rowRules,

  // These two replace the simulation's weaker rules of the same names.
  'an ended job stays as it is, unless an operator retries it or cancels it after a failure': (
    write,
  ) =>
    !hasEnded(write.before) ||
    isOperatorRetry(write) ||
    isOperatorCancel(write) ||
    marksReconciled(write) ||
    isKeptNotification(write),

  'failures and crashes are counted correctly': (write) =>
    isOperatorRetry(write) || isSave(write) ? hasZeroCounts(write.after) : hasExactCounts(write),
};

function isOperatorRetry(write: CommittedWrite): boolean {
  const { before, after, writer } = write;
  return writer.kind === 'operator' && before.status === 'failed' && after.status === 'queued';
}

function isOperatorCancel(write: CommittedWrite): boolean {
  return write.writer.kind === 'operator' && isCancelOfFailure(write);
}

function marksReconciled({ before, after, writer }: CommittedWrite): boolean {
  return (writer.kind === 'relay' || writer.kind === 'sweeper') && after.version === before.version;
}

function isKeptNotification({ before, after, writer }: CommittedWrite): boolean {
  return (
    writer.kind === 'sender' && hasFailedUnexpectedly(before) && after.version === before.version
  );
}

function hasZeroCounts({ failures, crashes }: JobRow): boolean {
  return failures === 0 && crashes === 0;
}

function hasExactCounts({ before, after, writer }: CommittedWrite): boolean {
  const isFailure = writer.kind === 'owner' && after.reason === 'retry' && writer.hasFailed;
  return (
    after.failures === before.failures + (isFailure ? 1 : 0) &&
    after.crashes === before.crashes + (writer.kind === 'finder' ? 1 : 0)
  );
}
