import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { getIncarnationPrefix } from '../../../../lib/core/stored/s3-keys.ts';
import { days } from '../../../../lib/core/time.ts';
import { getDefinition } from '../../../../lib/jobs/definition/job-definition.ts';
import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { toRecordedJob } from '../../../../lib/local/simulation/recorded-writes.ts';
import { listKeysToKeep } from './check-files.ts';
import type { Checker } from './checker.ts';
import { hasFailedUnexpectedly } from './step-rules.ts';

/** Checks that a job expires only after its end and its retention, and by its time to live only if it has no objects. */
export function createExpiryChecker({ settings, clock }: LocalParts): Checker {
  const definitions = (settings.jobs ?? []).map(getDefinition);

  function checkTime(job: JobRow, time: number): string | undefined {
    const isOfErasedTenant = job.closure === 'erase';
    if (hasFailedUnexpectedly(job) && !isOfErasedTenant)
      return `job ${job.id} expires although it awaits an operator`;
    const own = definitions.find(({ name }) => name === job.name)?.retention ?? Infinity;
    const retention = isOfErasedTenant ? days(1) : own;
    if (hasEnded(job) && job.changedAt + retention <= time) return undefined;
    return `job ${job.id} expires before its retention is over`;
  }

  function checkNoObjects(job: JobRow): string | undefined {
    const key = job.inputKey ?? listKeysToKeep(job)[0];
    return key && `job ${job.id} has a time to live, which would leave its object ${key} behind`;
  }

  return {
    checkJobChange({ before, after }) {
      if (before.expiredAt === undefined && after.expiredAt !== undefined)
        return checkTime(before, clock.now() + durations.clockSkew);
      if (after.ttl === undefined) return undefined;
      const time = Math.min(after.ttl * 1_000, after.dueAt ?? Infinity);
      return checkTime(after, time) ?? checkNoObjects(after);
    },
  };
}

/** Checks that the sweeper deletes only expired jobs, their rows last, and never the input of the key's next job. */
export function createDeletionChecker({ bucket, clock }: LocalParts): Checker {
  function checkDeletedJob(job: JobRow): string | undefined {
    const { id, expiredAt, ttl, dueAt = Infinity } = job;
    // A job with a time to live owns only its row, so the sweeper deletes it without marking it first.
    const isDue = ttl !== undefined && dueAt <= clock.now() + durations.clockSkew;
    if (expiredAt === undefined && !isDue) return `job ${id} was deleted, but it had not expired`;
    const [key] = bucket.keys(getIncarnationPrefix(job));
    return key && `job ${id} was deleted before its object ${key}`;
  }

  function checkNewJob({ id, inputKey }: JobRow): string | undefined {
    if (inputKey === undefined || bucket.keys(inputKey).length > 0) return undefined;
    return `job ${id} was created, but its input had been deleted`;
  }

  return {
    checkEffect(effect) {
      if (effect.kind !== 'commit') return undefined;
      const [before, after] = [effect.oldRows[0], effect.newRows[0]].map(toRecordedJob);
      if (before === undefined) return after && checkNewJob(after);
      return after === undefined && effect.actor !== 'outside'
        ? checkDeletedJob(before)
        : undefined;
    },
  };
}
