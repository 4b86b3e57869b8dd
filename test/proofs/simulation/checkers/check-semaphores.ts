import { durations } from '../../../../lib/core/resources/timeouts-and-sizes.ts';
import { tables } from '../../../../lib/core/stored/names.ts';
import { counterKey, slotKey, waiterPrefix } from '../../../../lib/core/stored/semaphore-keys.ts';
import { elapsed, seconds } from '../../../../lib/core/time.ts';
import { getDefinition } from '../../../../lib/jobs/definition/job-definition.ts';
import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { readLocalJobs } from '../../../../lib/local/start-local.ts';
import {
  type Checker,
  findWrittenJobs,
  hadFault,
  isClaim,
  isJobWorker,
  type JobChange,
} from './checker.ts';

function findDefinition({ settings }: LocalParts, { name }: JobRow) {
  const job = settings.jobs?.find((each) => each.name === name);
  return job && getDefinition(job);
}

/** Checks that a job starts only when the previous one of its group has ended, and is not blocking the group. */
export function createGroupLockChecker(parts: LocalParts): Checker {
  /** The id of the job that has started in each group, until it lets the group go on. */
  const activeJobs = new Map<string, string>();

  function blocksGroup({ after }: JobChange): boolean {
    if (after.status !== 'failed') return false;
    return findDefinition(parts, after)?.group?.onFailure === 'block';
  }

  return {
    checkJobChange(change) {
      const { id, group } = change.after;
      if (group === undefined) return undefined;
      const active = activeJobs.get(group) ?? id;
      if (active === id && hasEnded(change.after) && !blocksGroup(change)) activeJobs.delete(group);
      if (!isClaim(change)) return undefined;
      activeJobs.set(group, id);
      return active === id ? undefined : `job ${id} started while job ${active} had its group`;
    },
  };
}

/**
 * Checks that no job gets its group lock before one that was waiting when it joined, or that is before it in one
 * transaction.
 */
export function createOrderChecker({ store }: LocalParts): Checker {
  /** By job id, in the order of joining. */
  const waiting = new Map<string, { readonly job: JobRow; readonly ahead: readonly JobRow[] }>();
  const isStillWaiting = (job: JobRow) => waiting.get(job.id)?.job === job;

  /** Of two submissions that overlap, either may come first. */
  function isClearlyAhead({ waiterKey }: JobRow, job: JobRow): boolean {
    if (waiterKey === undefined || job.waiterKey === undefined || waiterKey.sk > job.waiterKey.sk)
      return false;
    return store.rawRow(tables.jobs, waiterKey) !== undefined;
  }

  function join(job: JobRow, transaction: readonly JobRow[]): undefined {
    if (waiting.has(job.id)) return;
    const ahead = [...waiting.values()]
      .map((other) => other.job)
      .filter((other) => other.group === job.group)
      .filter((other) => transaction.includes(other) || isClearlyAhead(other, job));
    waiting.set(job.id, { job, ahead });
  }

  function leave(job: JobRow): string | undefined {
    const overtaken = waiting.get(job.id)?.ahead.find(isStillWaiting);
    waiting.delete(job.id);
    if (overtaken === undefined || hasEnded(job)) return undefined;
    return `job ${job.id} got its group lock before job ${overtaken.id}, which was ahead of it`;
  }

  return {
    checkEffect(effect) {
      const jobs = findWrittenJobs(effect);
      return jobs
        .map((job) => (job.reason === 'group' ? join(job, jobs) : leave(job)))
        .find(Boolean);
    },
  };
}

/** Checks that no more jobs of a key are running than its limit allows. */
export function createConcurrencyChecker(parts: LocalParts): Checker {
  const runningBySemaphore = new Map<string, Set<string>>();
  return {
    checkJobChange({ after: job }) {
      if (job.limit === undefined) return undefined;
      const running = runningBySemaphore.get(job.limit.pk) ?? new Set();
      runningBySemaphore.set(job.limit.pk, running);
      if (job.status === 'running') running.add(job.id);
      else running.delete(job.id);
      const concurrency = findDefinition(parts, job)?.limit?.concurrency ?? Infinity;
      if (running.size <= concurrency) return undefined;
      return `job ${job.id} is one of ${running.size} running jobs of its key (limit: ${concurrency})`;
    },
  };
}

/** Checks that the real starts under a rate are never closer together than it allows. */
export function createRateChecker(parts: LocalParts): Checker {
  /** The newest comes first. */
  const startsBySemaphore = new Map<string, readonly number[]>();
  /** Two workers' clocks may differ, and a start follows its time by the duration of the claim. */
  const usualTolerance = durations.clockSkew + durations.requestTimeout;
  return {
    checkJobChange(change) {
      const { id, limit } = change.after;
      const interval = findDefinition(parts, change.after)?.limit?.interval;
      // A scenario can claim a job from outside without ever running it.
      if (!limit || !interval || !isClaim(change) || !isJobWorker(change.actor)) return undefined;
      const now = parts.clock.now();
      const starts = startsBySemaphore.get(limit.pk) ?? [];
      startsBySemaphore.set(limit.pk, [now, ...starts]);
      // A fault can hold up a worker between taking its start time and its claim, and so move one start to the next.
      const mayBeLate = hadFault(parts, 'freeze', 'slow', 'arriveLate', 'outage');
      const tolerance = Math.max(usualTolerance, mayBeLate ? interval + durations.clockSkew : 0);
      const index = starts.findIndex((time, n) => now - time + tolerance < (n + 1) * interval);
      if (index < 0) return undefined;
      return `job ${id} is one of ${index + 2} starts within ${now - Number(starts[index])} ms, under a rate of one in ${interval} ms`;
    },
  };
}

/** Checks that a worker takes a time of its own from the rate for each start, and doesn't start the job before it. */
export function createStartTimeChecker(): Checker {
  /** The times that each worker has taken from each limit's rate, and not used yet. */
  const unusedTimes = new Map<string, readonly number[]>();
  return {
    checkEffect(effect): undefined {
      if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return;
      const { pk, sk, last } = effect.newRows[0] ?? {};
      if (sk !== counterKey) return;
      const key = `${effect.actor} ${pk}`;
      unusedTimes.set(key, [...(unusedTimes.get(key) ?? []), Number(last) / 1_000]);
    },
    checkJobChange(change) {
      const { id, limit, startedAt = 0 } = change.after;
      if (!limit?.interval || !isClaim(change) || !isJobWorker(change.actor)) return undefined;
      const key = `${change.actor} ${limit.pk}`;
      const [time, ...others] = unusedTimes.get(key) ?? [];
      unusedTimes.set(key, others);
      if (time === undefined) return `job ${id} started without a start time under its rate`;
      return startedAt < time ? `job ${id} started before its time under its rate` : undefined;
    },
  };
}

/** Checks that, without faults, a job that has been running for a while doesn't keep the next one of its rate waiting. */
export function createRoomChecker({ store, clock, faults }: LocalParts): Checker {
  return {
    checkJobChange({ actor, before: { id, status, slot, startedAt } }) {
      if (status !== 'running' || !slot || !startedAt || !isJobWorker(actor)) return undefined;
      if (faults.triggered.length > 0 || elapsed(startedAt, clock.now()) < seconds(10))
        return undefined;
      if (!store.rawRow(tables.jobs, slotKey(slot))?.['awaitsStart']) return undefined;
      return `job ${id} has started, but its slot still awaits that`;
    },
  };
}

function listSemaphoreRows({ store }: LocalParts, prefix: string) {
  return store.rawRows(tables.jobs).filter(({ sk }) => String(sk).startsWith(prefix));
}

/** Describes a semaphore in which jobs wait although no slot is taken. Only the stall check would still move it. */
export function findStalledSemaphore(parts: LocalParts): string | undefined {
  const busySemaphores = new Set(listSemaphoreRows(parts, 'slot#').map(({ pk }) => pk));
  const waiterKey = listSemaphoreRows(parts, waiterPrefix).find(
    ({ pk }) => !busySemaphores.has(pk),
  );
  return (
    waiterKey && `job ${Object(waiterKey['job']).id} waits in a semaphore in which no slot is taken`
  );
}

/** Returns the semaphore keys of the groups that a failed job blocks. */
export function findBlockedGroups(jobs: readonly JobRow[]): ReadonlySet<unknown> {
  return new Set(jobs.flatMap((job) => (job.status === 'failed' && job.groupLock?.pk) || []));
}

/** Describes the slot and waiter rows that exist. Once no work is left, only a group that is held up may have any. */
export function findSemaphoreLeftovers(parts: LocalParts): readonly string[] {
  const heldGroups = new Set<unknown>(readLocalJobs(parts).map(({ groupLock }) => groupLock?.pk));
  return [...listSemaphoreRows(parts, 'slot#'), ...listSemaphoreRows(parts, waiterPrefix)]
    .filter(({ pk }) => !heldGroups.has(pk))
    .map(({ pk, sk }) => `the semaphore ${pk} still has the row ${sk}`);
}
