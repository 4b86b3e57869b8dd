import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { parseCandidateKey } from '../../../../lib/core/stored/s3-keys.ts';
import { days } from '../../../../lib/core/time.ts';
import { stepValueKey } from '../../../../lib/jobs/candidates.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { listRecords } from '../../../../lib/jobs/row/records.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { endsCleanupDelay, isErasedByCode } from './check-rows.ts';
import { type Checker, type RowTransition, readJob } from './checker.ts';

/** Repeats the rule of `listNeededKeys` on purpose. A bug there would otherwise fool the checkers too. */
export function listKeysToKeep(job: JobRow): readonly string[] {
  if (job.status === 'succeeded') return (job.result ?? []).map(({ key }) => key);
  if (job.status === 'cancelled' && job.parent === undefined) return [];
  return listRecords(job, 'step').flatMap(([name, step]) =>
    (step.files ?? []).map(({ key }) => key).concat(stepValueKey(job, name, step) ?? []),
  );
}

/** Checks that workers share no object key, and that each promoted file exists, comes from the owner or a step, and stays. */
export function createResultChecker(parts: LocalParts): Checker {
  const uploadersByKey = new Map<string, string>();
  return {
    checkEffect(effect) {
      if (effect.kind === 'delete') return checkDeletion(parts, effect.key);
      if (effect.kind !== 'create') return undefined;
      const { key, actor } = effect;
      const firstUploader = uploadersByKey.get(key) ?? actor;
      uploadersByKey.set(key, firstUploader);
      if (firstUploader === actor || parseCandidateKey(key) === undefined) return undefined;
      return `${actor} wrote ${key}, which ${firstUploader} had written before`;
    },
    checkJobChange(change) {
      const succeeds = change.after.status === 'succeeded' && change.before.status !== 'succeeded';
      return succeeds ? checkPromotion(parts, change) : checkOtherWrite(change);
    },
  };
}

function checkDeletion(parts: LocalParts, key: string): string | undefined {
  const attempt = parseCandidateKey(key);
  const job = attempt && readJob(parts, attempt.id);
  if (job === undefined || job.erasedAt !== undefined) return undefined;
  if (listKeysToKeep(job).includes(key))
    return `${key} was deleted, but ${job.status === 'succeeded' ? 'the result' : 'a saved step'} of job ${job.id} needs it`;
  if (job.status === 'running' && belongsToAttempt(key, job))
    return `${key} was deleted, but its attempt still owns job ${job.id}`;
  return undefined;
}

function checkPromotion(
  { bucket }: LocalParts,
  { before, after }: RowTransition,
): string | undefined {
  for (const { key } of after.result ?? []) {
    if (!belongsToAttempt(key, before) && !listKeysToKeep(before).includes(key))
      return `job ${after.id} has the result ${key}, but its owner was attempt ${before.attemptId} of generation ${before.generation}`;
    if (!bucket.keys(key).includes(key)) return `job ${after.id} promoted ${key}, which is missing`;
  }
  return undefined;
}

/** Only an erasure removes the result. An expired job keeps it, so that the sweeper finds its files. */
function checkOtherWrite({ before, after }: RowTransition): string | undefined {
  const isErased = after.erasedAt !== undefined && after.expiredAt === undefined;
  if (isErased) return after.result && `job ${after.id} was erased, but still has its result`;
  if (JSON.stringify(after.result) === JSON.stringify(before.result)) return undefined;
  return `the result of job ${after.id} was changed by a write that did not complete it`;
}

function belongsToAttempt(key: string, job: JobRow): boolean {
  const attempt = parseCandidateKey(key);
  if (attempt?.incarnation !== job.incarnation) return false;
  return attempt.generation === job.generation && attempt.attemptId === job.attemptId;
}

/** Checks that a job's files stay for a day after `jobs.erase`, unless an operator erases the job too. */
export function createErasedFilesChecker(): Checker {
  const erasuresByIncarnation = new Map<string, { keys: readonly string[]; time: number }>();
  return {
    checkJobChange({ actor, before, after }): undefined {
      const { incarnation, erasedAt: time = 0 } = after;
      if (isErasedByCode(after) && !isErasedByCode(before))
        erasuresByIncarnation.set(incarnation, { keys: listKeysToKeep(before), time });
      if (actor === 'outside' && endsCleanupDelay({ before, after }))
        erasuresByIncarnation.delete(incarnation);
    },
    checkEffect(effect) {
      if (effect.kind !== 'delete') return undefined;
      const erasure = [...erasuresByIncarnation.values()].find(({ keys }) =>
        keys.includes(effect.key),
      );
      if (erasure === undefined || effect.time + durations.clockSkew >= erasure.time + days(1))
        return undefined;
      return `${effect.key} was deleted less than a day after jobs.erase`;
    },
  };
}
