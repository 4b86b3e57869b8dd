/*
 * Implements `job.commit`, with which a job writes to the user's own DynamoDB tables. One transaction makes those
 * writes and saves a step in the job's row, so a later attempt finds the step if and only if the writes were committed.
 *
 * We send a request again if it gets no response, but this transaction must not be applied twice. It therefore requires
 * that the job's `version` is still as we read it, and raises that version. Once the version has risen, for whatever
 * reason, DynamoDB refuses every copy of the request that is still on its way.
 */

import { type Failure, fatal, isFailure } from '../../core/failures/failure.ts';
import { commitWithRetry, outageError } from '../../core/ports/commit.ts';
import type { CommitResult, StoreWrite } from '../../core/ports/store.ts';
import { recordField } from '../../core/stored/step-keys.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { interpretRow, sameOwnerConditions, versionIs } from '../fencing.ts';
import type { ChangedFields, RunningJob } from '../row/job-row.ts';
import { findRecord, type StepRecord } from '../row/records.ts';
import { commitWithSubmissions } from '../submit/commit-submissions.ts';
import { explainRefusal, type PreparedWrite } from '../submit/prepare-writes.ts';
import { describeSave } from './save-write.ts';

/** The step of a `job.commit`, with its writes. */
export interface Commit {
  readonly name: string;
  readonly record: StepRecord;
  readonly writes: readonly PreparedWrite[];
}

/** How often we try a commit. A try fails if somebody else, such as an operator, has just raised the job's version. */
const maxTries = 4;

/**
 * Commits the step and its writes. Returns `undefined` on success, or the failure that explains why the user's writes
 * were refused.
 *
 * If DynamoDB never answers, we don't know whether the step was committed, so we throw an outage error. That is safe,
 * because ending the attempt raises the version too. No delayed request can succeed after that, so the next attempt can
 * trust the row.
 *
 * @throws Failure in that case, or if the attempt is over
 */
export async function commitStep(
  attempt: AttemptState,
  { name, record, writes }: Commit,
): Promise<Failure | undefined> {
  const fields = describeSave({ [recordField('step', name)]: record });
  for (let tries = 0; tries < maxTries; tries++) {
    // A response can replace `attempt.job`, so we keep the row whose version this try requires.
    const { job } = attempt;
    const failure = await sendAndFindUserFailure(attempt, job, fields, writes);
    if (failure) {
      // Before we report the failure, we raise the version with an otherwise empty write, so that no earlier copy of
      // our request can still succeed. Otherwise the user's code could act on a wrong answer:
      // 1. We send a withdrawal of $100. The request is delayed, so we get no response.
      // 2. We send it again. The balance is 0, so DynamoDB refuses it, and the code reports that nothing was paid.
      // 3. Somebody deposits $100. The delayed request arrives, and withdraws the money after all.
      const emptyWrite = await raiseVersion(attempt, job, {}, []);
      if (emptyWrite.kind === 'committed') return failure;
      // The empty write was refused, so the version has changed. An earlier copy of our request may have succeeded.
    }
    // We get here if the transaction was committed, or if the version has changed. The updated `attempt.job` tells us
    // which: it has the step if any copy of our request has succeeded. Otherwise we try again with the new version.
    const isSaved = findRecord(attempt.job, 'step', name) !== undefined;
    if (isSaved) return undefined;
  }
  throw outageError(
    `step "${name}" could not be committed, because other requests kept changing the row of job ${attempt.job.id}. The job will be retried automatically`,
  );
}

/**
 * Sends the transaction. Returns a failure only if the user's writes were refused or are invalid. So `undefined`
 * doesn't mean success, because DynamoDB may also have refused the write to the job's row.
 */
async function sendAndFindUserFailure(
  attempt: AttemptState,
  job: RunningJob,
  fields: ChangedFields,
  prepared: readonly PreparedWrite[],
): Promise<Failure | undefined> {
  try {
    const writes = prepared.map(({ write }) => write);
    const commit = await raiseVersion(attempt, job, fields, writes);
    // `index` says which write was refused. The write to the job's row is number 0, and the user's writes follow it.
    if (commit.kind !== 'refused' || commit.index === 0) return undefined;
    return explainRefusal('job.commit', prepared[commit.index - 1], commit.row, fatal);
  } catch (error) {
    // `give-up` marks a permanent error, which another try wouldn't fix.
    if (isFailure(error) && error.action === 'give-up') return error;
    throw error;
  }
}

/**
 * Sends one transaction that raises the job's version, sets `fields` in the job's row, and makes the user's writes. It
 * then updates `attempt.job` from the response.
 */
async function raiseVersion(
  attempt: AttemptState,
  job: RunningJob,
  fields: ChangedFields,
  userWrites: readonly StoreWrite[],
): Promise<CommitResult> {
  const { backend, context } = attempt;
  const writes = [buildCommitWrite(job, fields), ...userWrites];
  const send = (all: readonly StoreWrite[]) => commitWithRetry(backend, all, attempt);
  // `saveWork` repeats the request if it gets no response, and `ensureHeld` throws if we no longer own the job.
  const commit = await attempt.saveWork(async () => {
    await attempt.ensureHeld();
    return commitWithSubmissions(backend.store, writes, send);
  }, context.signal);
  if (commit.kind === 'unconfirmed')
    throw outageError(
      `DynamoDB did not confirm a job.commit of job ${job.id}. The job will be retried, and will repeat the writes only if they weren't committed`,
    );
  // DynamoDB returns no row after a successful transaction, so we work out the new row ourselves.
  if (commit.kind === 'committed')
    attempt.onNewRow({ ...attempt.job, ...fields, version: job.version + 1 } as RunningJob);
  else if (commit.index === 0) {
    // The job's row has changed, and came back with the refusal. The attempt adopts that row, unless it shows that we
    // no longer own the job. In that case, `ensureOpen` throws below.
    const result = interpretRow(job, 'running', commit.row);
    attempt.onResponse(result, 'step');
    if (result.kind === 'newer-schema')
      throw outageError(
        `a newer version of lanekeeper changed job ${job.id}, so this worker can't continue the job. Deploy that version to this worker too`,
      );
  }
  attempt.ensureOpen();
  return commit;
}

/** Builds the write to the job's row. It requires that we still own the job, and that the version is unchanged. */
export function buildCommitWrite(job: RunningJob, fields: ChangedFields): StoreWrite {
  const when = [...sameOwnerConditions(job), versionIs(job.version)];
  return { ...buildUpdate(job, fields, when), add: { version: 1 } };
}
