/*
 * The invariants of debouncing. They are judged by the writes that DynamoDB has accepted, because the code of a frozen
 * worker can run at any time. We work out which job is newer from the submissions, and ignore the engine's ranks.
 */

import type { Row } from '../../../../lib/core/ports/store.ts';
import { debounceRowKey } from '../../../../lib/core/stored/debounce-keys.ts';
import { inputPrefix } from '../../../../lib/core/stored/s3-keys.ts';
import { parsePosition } from '../../../../lib/core/stored/semaphore-keys.ts';
import { isPending } from '../../../../lib/jobs/debounce/debounce-row.ts';
import {
  awaitsComparison,
  getStatus,
  hasEnded,
  type JobRow,
} from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { isDebounceRow, toRecordedJob } from '../../../../lib/local/simulation/recorded-writes.ts';
import { type Checker, isClaim, isJobWorker, type JobChange, type RowRules } from './checker.ts';

/** The invariants of a debounced job's row. */
export const debounceRules: RowRules = {
  'a job is superseded only before its first attempt, and stays superseded': ({ before, after }) =>
    before.supersededBy
      ? after.supersededBy?.key === before.supersededBy.key
      : !after.supersededBy || isPending(before),

  'a superseded job has no event and no input': ({ after }) =>
    !after.supersededBy || (after.lastEvent === 0 && (after.input ?? after.inputKey) === undefined),

  'a debounced job takes no slot and no worker until it has been compared': ({ after }) =>
    !awaitsComparison(after) || after.reason === 'group' || after.reason === 'time',
};

/** The cases that this checker counts. A long run of the scenario `debounce` must reach each of them. */
export const debounceCases = [
  'runs',
  'superseded-by-relay',
  'superseded-by-timer',
  'superseded-by-worker',
  'superseded-while-queued',
  'placeholders',
  'turns-passed-on',
  'job-superseded-failures',
  'versions-reset',
  'rows-expired',
  'keys-ended-at-newest',
  'keys-cancelled-or-failed',
  'keys-of-unknown-order',
] as const;

type Count = (name: (typeof debounceCases)[number]) => void;

/** A submission of a debounced job. */
interface Update {
  /** The job's latest row. */
  job: JobRow;
  /** How often the key had forgotten its version before this submission. */
  readonly epoch: number;
  readonly version: number;
  readonly position: number;
  /** How many of the key's jobs were written before this one. If submissions overlap, this order can differ from `position`. */
  readonly number: number;
}

export function createDebounceChecker(
  parts: LocalParts,
  countAny: (name: string) => void,
): Checker {
  const count: Count = (name) => countAny(`debounce ${name}`);
  /** By the partition key of the debounce row and by the tenant, because no tenant's job may affect another's. */
  const histories = new Map<string, KeyHistory>();
  /** By the partition key of the debounce row and by a job key, which is how that row names its job. */
  const historiesByJob = new Map<string, KeyHistory>();

  function findHistory({ name, key, debounce, tenant }: JobRow): KeyHistory | undefined {
    if (debounce === undefined) return undefined;
    const { pk } = debounceRowKey(name, debounce.hash);
    const history = histories.get(`${pk} ${tenant}`) ?? new KeyHistory(count);
    histories.set(`${pk} ${tenant}`, history);
    historiesByJob.set(`${pk} ${key}`, history);
    return history;
  }

  function checkWrite(before: Row | undefined, after: Row | undefined): string | undefined {
    if (before !== undefined)
      return isDebounceRow(before)
        ? historiesByJob.get(`${before['pk']} ${before['key']}`)?.checkRowChange(before, after)
        : undefined;
    const job = toRecordedJob(after);
    return job && findHistory(job)?.add(job);
  }

  return {
    checkEffect(effect) {
      if (effect.kind !== 'commit' || effect.result.kind !== 'committed') return undefined;
      return effect.oldRows.map((row, i) => checkWrite(row, effect.newRows[i])).find(Boolean);
    },
    checkJobChange: (change) => findHistory(change.before)?.checkChange(change),
    checkEnd: () => [...histories.values()].map((each) => each.checkEnd(parts)).find(Boolean),
  };
}

/** What has happened to the jobs of one debounce key. */
class KeyHistory {
  readonly #count: Count;
  readonly #updates: Update[] = [];
  #epoch = 0;
  /** A submission that overlaps with a reset may count as before or after it, so we can't tell which job is newer. */
  #hasUnknownOrder = false;
  /** The update that was claimed last. */
  #lastRun: Update | undefined;
  /** How many jobs had been written at the last claim. */
  #writtenAtLastClaim = 0;

  constructor(count: Count) {
    this.#count = count;
  }

  add(job: JobRow): undefined {
    const position = job.waiterKey ? parsePosition(job.waiterKey) : 0;
    const epoch = this.#epoch;
    if (this.#updates.some((other) => other.epoch < epoch && other.position > position))
      this.#hasUnknownOrder = true;
    const number = this.#updates.length;
    this.#updates.push({ job, epoch, version: job.debounce?.version ?? 0, position, number });
  }

  /** A key forgets its version when an operator resets it, or when the debounce row expires with the newest job. */
  checkRowChange(before: Row, after: Row | undefined): string | undefined {
    if (after && after['placeholder'] !== before['placeholder']) this.#count('placeholders');
    if (after && (before['version'] === undefined || after['version'] !== undefined))
      return undefined;
    this.#count(after ? 'versions-reset' : 'rows-expired');
    this.#epoch += 1;
    this.#hasUnknownOrder ||= this.#updates.some(({ job }) => awaitsComparison(job));
    const newest = this.#find(before['key'])?.job;
    if (after || newest?.expiredAt !== undefined) return undefined;
    return `the version of job ${newest?.id} was forgotten before its retention was over`;
  }

  checkChange(change: JobChange): string | undefined {
    const { before, after } = change;
    const update = this.#updates.find(({ job }) => job.incarnation === after.incarnation);
    if (update === undefined) return undefined;
    update.job = after;
    if (after.debounce?.mustRun && !before.debounce?.mustRun) this.#count('turns-passed-on');
    if (after.supersededBy && !before.supersededBy) return this.#checkSupersession(update, change);
    if (isClaim(change)) return this.#checkClaim(update);
    if (before.status === 'running' && this.#lastRun !== update)
      return `job ${after.id} wrote after job ${this.#lastRun?.job.id} of its key had started`;
    const isRefusedRetry = !hasEnded(before) && after.failure?.code === 'job-superseded';
    return isRefusedRetry ? this.#checkRefusedRetry(update) : undefined;
  }

  /** The newest job must have had the key's last run, unless an operator has cancelled that job. */
  checkEnd({ bucket }: LocalParts): string | undefined {
    // An erasure by code postpones the cleanup by a day, which is longer than most runs last.
    const kept = this.#updates.find(
      ({ job }) => job.supersededBy && !job.erasedAt && bucket.keys(inputPrefix(job)).length > 0,
    );
    if (kept) return `job ${kept.job.id} was superseded, but its input is still in S3`;
    // A job that was cancelled before its comparison has replaced no other job.
    const candidates = this.#updates.filter(({ job }) => job.debounce?.rank || job.supersededBy);
    const newest = candidates.toSorted(compareUpdates).at(-1);
    if (this.#hasUnknownOrder) this.#count('keys-of-unknown-order');
    // check-end.ts reports a job that is still waiting, unless a failed job blocks its group.
    if (this.#hasUnknownOrder || newest === undefined || !hasEnded(newest.job)) return undefined;
    const ties = candidates.filter((other) => isTie(other, newest));
    if (ties.some(({ number }) => number > newest.number)) return this.#checkDelayedTies(ties);
    const { id, status, supersededBy } = newest.job;
    if (supersededBy || (status !== 'cancelled' && this.#lastRun !== newest))
      return `job ${id} is the newest of its key, but didn't have the key's last run`;
    this.#count(status === 'succeeded' ? 'keys-ended-at-newest' : 'keys-cancelled-or-failed');
    return undefined;
  }

  /** If submissions of the highest version have overlapped, any may run last, but only after all were written. */
  #checkDelayedTies(ties: readonly Update[]): string | undefined {
    const isStopped = ({ job }: Update) => !hasEnded(job) || getStatus(job) === 'cancelled';
    if (ties.some(isStopped)) return undefined;
    const missed = ties.find(({ number }) => number >= this.#writtenAtLastClaim);
    if (missed === undefined && ties.includes(this.#lastRun as Update)) return undefined;
    return `job ${(missed ?? ties[0])?.job.id} has the highest version, but no such job has run since its submission`;
  }

  #checkSupersession(update: Update, { actor, before, after }: JobChange): string | undefined {
    if (isJobWorker(actor)) this.#count('superseded-by-worker');
    else this.#count(actor.startsWith('relay') ? 'superseded-by-relay' : 'superseded-by-timer');
    if (before.status === 'queued' && !isJobWorker(actor)) this.#count('superseded-while-queued');
    const winner = this.#find(after.supersededBy?.key);
    if (winner && this.#mayBeNewer(winner, update)) return undefined;
    return `job ${after.id} was superseded by ${after.supersededBy?.key}, which is not newer`;
  }

  #checkClaim(update: Update): string | undefined {
    const last = this.#lastRun;
    this.#lastRun = update;
    this.#writtenAtLastClaim = this.#updates.length;
    if (last === update) return undefined;
    this.#count('runs');
    if (last === undefined) return undefined;
    // A failed job that an operator has retried waits for its group again, so its run is over.
    if (!hasEnded(last.job) && last.job.reason !== 'group')
      return `job ${update.job.id} started during the run of job ${last.job.id} of its key`;
    if (this.#mayBeNewer(update, last)) return undefined;
    return `job ${update.job.id} started after the newer job ${last.job.id}`;
  }

  #checkRefusedRetry(update: Update): string | undefined {
    this.#count('job-superseded-failures');
    if (this.#updates.some((other) => this.#mayBeNewer(other, update))) return undefined;
    return `job ${update.job.id} failed with job-superseded, but no job is newer`;
  }

  #mayBeNewer(a: Update, b: Update): boolean {
    const wasWrittenLater = isTie(a, b) && a.number > b.number;
    return a !== b && (this.#hasUnknownOrder || wasWrittenLater || compareUpdates(a, b) > 0);
  }

  /** A job key can be used again after its job has expired, so we take its last use. */
  #find(key: unknown): Update | undefined {
    return this.#updates.findLast(({ job }) => job.key === key);
  }
}

const isTie = (a: Update, b: Update): boolean => a.epoch === b.epoch && a.version === b.version;

function compareUpdates(a: Update, b: Update): number {
  return a.epoch - b.epoch || a.version - b.version || a.position - b.position;
}
