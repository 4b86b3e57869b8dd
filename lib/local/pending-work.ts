/*
 * Finds the work that `local.runUntilIdle` still has to wait for, and describes it for a test that times out.
 */

import { inspect } from 'node:util';
import { formatFailure } from '../core/failures/error-names.ts';
import { isJobRow } from '../core/stored/job-keys.ts';
import { dueIndex, tables, targets, tenantJobName } from '../core/stored/names.ts';
import type { TelemetryEvent } from '../core/telemetry/telemetry-event.ts';
import { type JobRow, parseJobRow } from '../jobs/row/job-row.ts';
import { countInterval } from '../jobs/tenants/tenant-worker.ts';
import type { LocalParts, QueueWorker } from './assemble.ts';
import { QueueMapping } from './compute/queue-mapping.ts';
import { isRecursiveLoop, recursiveLoopAdvice } from './compute/recursive-loops.ts';
import { listDueSchedules } from './compute/scheduled-rules.ts';
import type { LocalPostgres } from './local-postgres.ts';

export function isIdle(parts: LocalParts, postgres?: LocalPostgres): boolean | Promise<boolean> {
  if (hasPendingRecords(parts)) return false;
  const hasPendingWork = !findPendingWork(parts, postgres).next().done;
  if (hasPendingWork) return false;
  return postgres?.confirmEmptyOutbox() ?? true;
}

/** Whether a stream record, a DynamoDB transaction or a message for a handler is waiting or being processed. */
function hasPendingRecords({ queueWorkers, streamMapping, store }: LocalParts): boolean {
  if (!streamMapping.isIdle() || store.hasOpenTransactions()) return true;
  return [...queueWorkers.values()].some(
    ({ queue, mapping }) => !queue.isEmpty() || !mapping.isIdle(),
  );
}

/** Yields one line of text for each piece of pending work. */
export function* findPendingWork(parts: LocalParts, postgres?: LocalPostgres): Generator<string> {
  yield* postgres?.findPendingWork() ?? [];
  for (const worker of parts.queueWorkers.values()) yield* describePendingMessages(parts, worker);
  yield* findPendingJobs(parts);
  for (const subject of listDueSchedules(parts, parts.clock.now()))
    yield `${subject} is due, but its job has not been submitted yet`;
  // While an injected fault makes the indexes lag, `findPendingJobs` may miss a job that is due.
  if (parts.faults.isDown('index'))
    yield 'the injected outage of "index" has not ended yet, so some jobs may still be due';
  if (!parts.streamMapping.isIdle())
    yield 'lanekeeper has not yet processed the latest changes to its jobs table';
}

/** Looks through the index `due`, which contains every job for which lanekeeper still has something to do. */
function* findPendingJobs(parts: LocalParts): Generator<string> {
  for (const row of parts.store.rawIndexRows(tables.jobs, dueIndex.index)) {
    const job = isJobRow(row) ? parseJobRow(row) : undefined;
    if (job && isPending(job, parts.clock.now())) yield describePendingJob(parts, job);
  }
}

function describePendingMessages(
  { telemetry }: LocalParts,
  { queue, mapping }: QueueWorker,
): readonly string[] {
  const messages = queue.messages();
  if (messages.length === 0)
    return mapping.isIdle() ? [] : [`queue ${queue.name} is still processing a batch`];
  const failures = describeLastFailures(telemetry);
  const thrown = mapping instanceof QueueMapping ? describeThrown(mapping.lastError) : '';
  return messages.map(({ id, group, receiveCount, lineage }) => {
    const text = `queue ${queue.name} still has a message in group ${group} (receive count: ${receiveCount})${failures.get(id) ?? thrown}`;
    return isRecursiveLoop(queue, lineage) ? `${text}. ${recursiveLoopAdvice}` : text;
  });
}

/** Formats an error on one line. We include its fields, because middy keeps the real reason in `cause.data`. */
function describeThrown(error: unknown): string {
  if (error === undefined) return '';
  // Remove stack frames such as `at run (file.ts:1:2)`, but keep the ` {` or `,` that may follow the last frame.
  const text = inspect(error, { depth: 3 }).replaceAll(/\n +at .*[^\n {,]/g, '');
  return `. The last invocation failed with ${text.replaceAll(/\s+/g, ' ')}`;
}

/** Describes the last failure of each message, by message id. */
function describeLastFailures(telemetry: readonly TelemetryEvent[]): ReadonlyMap<string, string> {
  return new Map(
    telemetry
      .filter((event) => event.kind === 'message-failed')
      .map(({ messageId, failure }) => [
        messageId,
        `. The message last failed with ${formatFailure(failure)}`,
      ]),
  );
}

/** Whether `runUntilIdle` waits for a job in the index `due`. The start of its `dueKey` says why the job is there. */
function isPending(job: JobRow, now: number): boolean {
  const [partition] = String(job.dueKey).split('#');
  // Time alone doesn't help a job that waits for other jobs, or that has failed and is blocking its group.
  if (partition === 'behind' || partition === 'blocked') return false;
  if (partition === 'wake') return isWaitedOut(job) || Number(job.wakeAt) <= now;
  // The job has ended, and the cleanup function will visit it. We don't wait until the job's retention is over, or for
  // the cleanup's second search for unused files.
  if (partition === 'clean' || partition === 'expire') {
    const isBeingDeleted = job.expiredAt !== undefined;
    const awaitsFirstFileCleanup = !!job.mayHaveOrphans && job.sweptAt === undefined;
    return isBeingDeleted || awaitsFirstFileCleanup;
  }
  // The job is queued or running, or its last change has left work to do, such as publishing an event.
  return true;
}

/**
 * Whether `runUntilIdle` advances the clock to the end of a job's wait. It does so for a retry, a rate limit and the quiet
 * time of a debounce, but not for a sleep. The hourly pauses of an erasure count as sleeps, because it takes over a day.
 */
function isWaitedOut(job: JobRow): boolean {
  const isLongPause =
    job.errorKey === undefined && Number(job.wakeAt) - job.changedAt >= countInterval;
  if (job.name === tenantJobName && isLongPause) return false;
  const isQuietTime = job.debounce !== undefined && job.generation === 0;
  return isQuietTime || job.reason === 'retry' || job.reason === 'rate';
}

function describePendingJob({ sqs }: LocalParts, job: JobRow): string {
  const { id, name, status, reason, failure } = job;
  if (job.dueKey?.startsWith('clean'))
    return `job ${id} has ended, but lanekeeper has not cleaned up after it yet`;
  if (job.published < job.lastEvent)
    return `job ${id} has the status "${status}", but lanekeeper has not yet published all its events`;
  if (!sqs.sendTargets.has(targets.job(name)))
    return `job ${id} can't run, because there is no worker for "${name}". Add it to the jobs of startLocal`;
  const lastFailure = failure ? `. It last failed with ${formatFailure(failure)}` : '';
  return `job ${id} still has the status "${status}"${reason ? ` (reason: ${reason})` : ''}${lastFailure}`;
}
