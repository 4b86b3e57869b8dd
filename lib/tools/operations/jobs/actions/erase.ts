/*
 * The action that deletes the personal data of one finished job. The jobs that this job has started may hold copies of
 * its data. The action doesn't erase those jobs, so it reports them to the operator.
 */

import { fatal, isFailure } from '../../../../core/failures/failure.ts';
import { previewChange } from '../../../../jobs/client/operator-actions.ts';
import type { JobCheck } from '../../../../jobs/engine/engine.ts';
import { readJobOrThrow } from '../../../../jobs/engine/malformed-rows.ts';
import {
  type EraseResult,
  eraseJob,
  hasDataOutsideRow,
} from '../../../../jobs/maintenance/erase.ts';
import type { JobRow } from '../../../../jobs/row/job-row.ts';
import { listRecords } from '../../../../jobs/row/records.ts';
import { keepsNotifications } from '../../../../jobs/steps/waits/waits.ts';
import type { ActionOutcome } from '../../action.ts';
import { formatCount, formatError, formatKey } from '../../format.ts';
import type { Call } from '../../operation.ts';
import type { JobSource } from '../../source.ts';
import { formatText, joinSentences, listPresent, say, type Text } from '../../text.ts';
import { warnOfUnfinishedJob } from '../../unfinished-lists.ts';
import { findJob } from '../find-job.ts';
import { nameSupersedingJob } from '../phrases.ts';
import { describeStale } from './actions.ts';
import { type NamedJob, pinJob } from './named-job.ts';

interface Erasure extends NamedJob {
  readonly reason: string;
}

export interface ErasureOutcome extends ActionOutcome {
  /** It is `undefined` if the erasure has failed halfway. */
  readonly result: EraseResult | undefined;
}

/** @throws Failure if the job can't be erased yet, so that the operator finds out before being asked to confirm */
export async function previewErasure(source: JobSource, erasure: Erasure, { caller }: Call) {
  const { backend, kind, name } = source;
  const job = await findJob(source, [erasure.job, erasure.key]);
  const stale = describeStale({ id: job.id, ...erasure.seen }, job);
  const action = { kind: 'erase', reason: erasure.reason } as const;
  const change = stale ? undefined : (await previewChange(backend, job.id, action)).kind;
  // Even if the job's row is already erased, its files and the records of its failed attempts may still exist.
  const hasData = job.erasedAt === undefined || (await hasDataOutsideRow(backend, job));
  const nothingLeft = say`The job is already erased, and nothing is left for this command to delete.`;
  const effects = hasData ? listEffects(job) : [nothingLeft];
  return {
    title: `Erase ${job.name} ${formatKey(job)}?`,
    button: 'Erase the job',
    effects: stale ? [stale.message] : effects,
    // If nothing is left to delete, we stop instead of asking for a confirmation. A script continues, because `eraseJob`
    // also saves the operator's reason in a job that the user's code has already erased.
    isPossible: !stale && (hasData || caller === 'script'),
    confirmation: kind === 'deployment' ? name : undefined,
    // Somebody may retry a failed job while the operator reads the preview, and we must not erase that retry's result.
    pins: pinJob(job, erasure.seen, caller !== 'script'),
    /** What would happen to the job's row. */
    change,
  };
}

const copiesRemain = say`Copies can remain in any jobs that this job has submitted, and in old S3 versions, backups, queues, logs and PostgreSQL. The --help of "jobs erase" has the details.`;

function listEffects(job: JobRow): readonly Text[] {
  if (job.erasedAt !== undefined)
    return [
      say`The job is already erased, but some of its files or records of failed attempts still exist. This deletes them permanently.`,
      copiesRemain,
    ];
  const newer = nameSupersedingJob(job);
  if (newer !== undefined)
    return [
      say`The job was superseded by ${newer}, so it has no output, and its row no longer has its input. This permanently deletes the hash of that input, and any copy that is still in S3.`,
      copiesRemain,
    ];
  const others = listRecords(job, 'children').reduce((sum, [, { count }]) => sum + count, 0);
  return listPresent(
    job.status === 'failed' && warnOfUnfinishedJob(job),
    say`This permanently deletes the job's input, output, files, saved steps and events.`,
    job.parent !== undefined &&
      job.status === 'succeeded' &&
      say`If its parent has started it with job.call, that step of the parent loses the output too.`,
    copiesRemain,
    job.status === 'failed' &&
      say`The job has failed, and once it is erased, you can neither retry it nor cancel it.`,
    job.status === 'failed' &&
      say`If one of your consumers cleans up after cancelled jobs, for example with a refund, cancel this job first and let that consumer finish.`,
    job.status === 'cancelled' &&
      say`If one of your consumers cleans up after cancelled jobs, let it finish first. Without the job's saved steps, it can't tell what to undo.`,
    // A failed job may keep unread notifications for a retry. Cancelling it tells consumers that no retry will come.
    keepsNotifications(job) &&
      say`The job has notifications that it has never read, so this also cancels it. Your consumers receive the event of that cancellation.`,
    others > 0 &&
      say`This job has started ${formatCount(others, 'other job')}, whose data is not erased.`,
  );
}

/** @throws Failure `job-changed` if the job no longer has the state that the operator has seen */
export async function applyErasure(source: JobSource, erasure: Erasure): Promise<ErasureOutcome> {
  const { backend } = source;
  const job = await findJob(source, [erasure.job, erasure.key]);
  const requireUnchanged: JobCheck = (current) => {
    const stale = describeStale({ id: job.id, ...erasure.seen }, current);
    if (stale !== undefined) throw fatal('job-changed', formatText(stale.message));
  };
  try {
    const result = await eraseJob(backend, job.id, erasure, requireUnchanged);
    const reminder =
      job.status === 'failed' &&
      job.erasedAt === undefined &&
      say`It had failed, so check whether any of its work must be undone by hand.`;
    const message = joinSentences([describeErasure(result)], reminder);
    return { kind: result.kind === 'missing' ? 'unchanged' : 'done', message, result };
  } catch (error) {
    if (isFailure(error, 'job-changed')) throw error;
    const current = await readJobOrThrow(backend.store, job.id).catch(() => undefined);
    if (current?.erasedAt === undefined) throw error;
    const message = say`The job's row is erased, but some of its files or records of failed attempts may be left, so erase the job again. The error was: ${formatError(error)}`;
    return { kind: 'refused', message, result: undefined };
  }
}

export function describeErasure(result: EraseResult): string {
  if (result.kind === 'missing') return 'The job has just expired.';
  const { kind, objects, rows, left } = result;
  const deleted = `Deleted ${formatCount(objects, 'file')} and ${formatCount(rows, 'related row')}.`;
  const rest =
    left > 0 ? ` The next cleanup deletes the remaining ${formatCount(left, 'file')}.` : '';
  return `The job ${kind === 'changed' ? 'is' : 'was already'} erased. ${deleted}${rest}`;
}
