import { assertNever } from '../../core/assert-never.ts';
import type { InvocationScope } from '../../core/invocation-scope.ts';
import { durations, tables } from '../../core/resources.ts';
import { addDuration, type Duration, elapsed, type Instant } from '../../core/time.ts';
import type { Backend } from '../../ports/backend.ts';
import type { CommitResult, Condition, Row, Write } from '../../ports/store.ts';
import { commitWithRetry } from '../../store/commit.ts';
import { addPastAttempt } from '../history.ts';
import {
  absentOrAtMost,
  getTakeoverThreshold,
  incarnationIs,
  type JobRow,
  jobRowKey,
  parseJobRow,
  type RunningJob,
  schemaIsKnown,
  statusIs,
  unchangedConditions,
} from '../job-row.ts';
import { buildTransition, buildUpdate, extendChange } from '../job-writes.ts';
import { findJobRowDefect } from '../malformed-rows.ts';
import { type ChangedFields, claim, end, type NewEvent, newOrphans } from '../transitions.ts';
import type { ClaimRequest } from './claim-request.ts';

/** How often a claim is tried, because another writer can change the row before each try. */
const maxTries = 8;

/**
 * Makes this worker a job's owner. That raises the job's *generation*, a counter that fences off earlier owners.
 *
 * A queued job takes one write and no read. If DynamoDB refuses it, the response contains the job's row, which
 * decides the next step. job-handler.ts calls this, then runs the job and ends the attempt.
 */
export async function claimJob(
  backend: Pick<Backend, 'store' | 'clock' | 'random' | 'observe'>,
  request: ClaimRequest,
  scope: InvocationScope,
): Promise<ClaimResult> {
  let step: ClaimWrite = { kind: 'write', write: buildClaimWrite(request) };
  for (let tries = 1; tries <= maxTries; tries++) {
    const commit = await commitClaim(backend, request, step.write, scope);
    if (commit.kind === 'unconfirmed') return commit;
    const next = checkRow(commit.row) ?? decideClaim(request, commit);
    if (next.kind === 'claimed') return { ...next, leaseExpiredFor: step.leaseExpiredFor };
    if (next.kind !== 'write') return next;
    step = next;
  }
  return { kind: 'contended' };
}

/**
 * Commits one write of a claim, and reads the job's row if the result is unclear. A claim that has succeeded unnoticed
 * would hold up the job until the lease ends, and then count as a crash.
 */
async function commitClaim(
  backend: Pick<Backend, 'store' | 'clock' | 'random' | 'observe'>,
  { id, attemptId }: ClaimRequest,
  write: Write,
  scope: InvocationScope,
): Promise<CommitResult> {
  const sending = commitWithRetry(backend, [write], scope);
  // An error is unclear too, because it can come from a resend after the first send has succeeded.
  const commit = await sending.catch(() => ({ kind: 'unconfirmed' }) as const);
  if (commit.kind !== 'unconfirmed') return commit;

  const row = await backend.store.read(tables.jobs, jobRowKey(id)).catch(() => undefined);
  return row?.['attemptId'] === attemptId && scope.isOpen() ? { kind: 'committed', row } : sending;
}

/** Returns a result only if the row is malformed. The fields of a newer deployment's row can't be checked. */
function checkRow(row: Row | undefined): ClaimResult | undefined {
  if (row === undefined || parseJobRow(row) === undefined) return undefined;
  const defect = findJobRowDefect(row);
  return defect === undefined ? undefined : { kind: 'malformed', row, defect };
}

export type ClaimResult =
  /** This worker owns the job. After a takeover, `leaseExpiredFor` is the time since the old lease ended. */
  | {
      readonly kind: 'claimed';
      readonly job: RunningJob;
      readonly leaseExpiredFor?: Duration | undefined;
    }
  /** Another worker owns the job. A claim can succeed after `retryAt`. */
  | { readonly kind: 'running-elsewhere'; readonly retryAt: Instant }
  /** The job's worker has crashed, and not for the first time. Only a request with `isAlone` takes the job over. */
  | { readonly kind: 'suspect' }
  /** Other writers changed the row before each try. */
  | { readonly kind: 'contended' }
  /** The claim ended the job instead: a cancel was requested, or too many workers have crashed. */
  | { readonly kind: 'ended-by-claim'; readonly job: JobRow }
  /** The job has begun to wait since this command was sent. Each time it is queued, it gets a new one. */
  | { readonly kind: 'outdated' }
  /** The job had ended before, so there is nothing to do. */
  | { readonly kind: 'already-ended' }
  /** The job was deleted after its *command* was sent: the SQS message that says "run this job". */
  | { readonly kind: 'deleted' }
  /** A newer deployment wrote the job's row. */
  | { readonly kind: 'newer-schema' }
  /** A worker with a higher `codeVersion` began the job. */
  | { readonly kind: 'newer-code'; readonly job: JobRow }
  /** The job's row is damaged, for example by a manual edit. */
  | { readonly kind: 'malformed'; readonly row: Row; readonly defect: string }
  /** DynamoDB did not respond, so the job may be claimed or not. */
  | { readonly kind: 'unconfirmed' };

interface ClaimWrite {
  readonly kind: 'write';
  readonly write: Write;
  readonly leaseExpiredFor?: Duration;
}

/** Builds the first write of every claim. It succeeds only if the job is still queued for this command. */
export function buildClaimWrite(request: ClaimRequest): Write {
  const { incarnation, version, generation, codeVersion } = request;
  // A job keeps the `codeVersion` of its first attempt.
  const fields = generation === 0 && codeVersion > 1 ? { codeVersion } : {};
  return buildOwnerWrite(request, fields, [
    incarnationIs(incarnation),
    { kind: 'equals', field: 'queuedVersion', value: version, guard: 'queued-version' },
    statusIs('queued'),
    schemaIsKnown,
    absentOrAtMost('codeVersion', codeVersion, { guard: 'code-version' }),
  ]);
}

/** A claim leaves the job where it is in the index `due`, which saves two write units. */
function buildOwnerWrite(request: ClaimRequest, fields: ChangedFields, when: Condition[]): Write {
  const { attemptId, leaseUntil, worker, now } = request;
  const { set, add } = claim({ attemptId, leaseUntil, worker, startedAt: now });
  const update = buildUpdate(request, { ...set, ...fields, changedAt: now }, when);
  return { ...update, add: { ...add, version: 1 } };
}

/** Decides what follows from DynamoDB's response to a claim: the result, or the next write. */
export function decideClaim(
  request: ClaimRequest,
  response: { readonly kind: 'committed' | 'refused'; readonly row?: Row },
): ClaimResult | ClaimWrite {
  const { row } = response;
  if (row === undefined) return { kind: response.kind === 'committed' ? 'unconfirmed' : 'deleted' };
  const job = parseJobRow(row);
  if (job === undefined) return { kind: 'newer-schema' };
  if (job.incarnation !== request.incarnation) return { kind: 'deleted' };
  return decideByStatus(request, job);
}

function decideByStatus(request: ClaimRequest, job: JobRow): ClaimResult | ClaimWrite {
  const isOwnWrite = job.attemptId === request.attemptId;
  switch (job.status) {
    case 'queued':
    case 'running':
      return job.status === 'running' && isOwnWrite
        ? { kind: 'claimed', job }
        : decideForOpenJob(request, job);
    case 'waiting':
      return { kind: 'outdated' };
    case 'succeeded':
    case 'failed':
    case 'cancelled':
      return isOwnWrite ? { kind: 'ended-by-claim', job } : { kind: 'already-ended' };
    default:
      return assertNever(job);
  }
}

function decideForOpenJob(request: ClaimRequest, job: JobRow): ClaimResult | ClaimWrite {
  const { queuedVersion = 0, codeVersion = 1 } = job;
  if (queuedVersion !== request.version) return { kind: 'outdated' };
  if (codeVersion > request.codeVersion) return { kind: 'newer-code', job };
  return job.status === 'running' ? decideTakeover(request, job) : { kind: 'contended' };
}

/**
 * Decides what to do with a job that another worker is running: wait, or treat that worker as crashed.
 *
 * If that worker is alive after all, it can't change the job any more, because the takeover raises the generation.
 */
function decideTakeover(request: ClaimRequest, job: RunningJob): ClaimResult | ClaimWrite {
  const threshold = getTakeoverThreshold(request.now);
  const retryAt = addDuration(request.now, elapsed(threshold, job.leaseUntil));
  if (job.leaseUntil >= threshold) return { kind: 'running-elsewhere', retryAt };
  const write = buildCrashedJobWrite(request, job);
  if (write === undefined) return { kind: 'suspect' };
  return { kind: 'write', write, leaseExpiredFor: elapsed(job.leaseUntil, request.now) };
}

/**
 * Builds the write for a job whose worker has crashed: cancels it if that was requested, fails it after too many
 * crashes, and takes it over otherwise. Returns `undefined` for a suspect that would not run alone.
 */
function buildCrashedJobWrite(request: ClaimRequest, job: RunningJob): Write | undefined {
  if (job.cancelRequestedAt !== undefined)
    return buildEndWrite(request, job, { name: 'cancelled', data: { reason: job.cancelReason } });
  const ranAlone = job.isolatedGeneration === job.generation;
  if (ranAlone && hasCrashedTooOften(request, job)) return buildFailWrite(request, job);
  if (isSuspect(job) && !request.isAlone) return undefined;
  const fields = {
    ...describeCrash(request, job),
    // Any job in the process may have caused a crash. So the first one is counted but can't fail the job, and later
    // ones count only if the job ran alone.
    crashes: ranAlone ? job.crashes + 1 : Math.max(job.crashes, 1),
    ...(request.isAlone && { isolatedGeneration: job.generation + 1 }),
    firstCrashAt: job.firstCrashAt ?? request.now,
  };
  const when = [...unchangedConditions(job), ...crashConditions(request, job)];
  return buildOwnerWrite(request, fields, when);
}

function describeCrash({ now }: ClaimRequest, job: RunningJob): ChangedFields {
  return { attempts: addPastAttempt(job, 'crashed', now), ...newOrphans };
}

/**
 * Whether the job has been in a crash, and its row says `running` again. If that worker has crashed too, the job must
 * run alone next. This doesn't look at the lease, so the worker may also be alive.
 */
export function isSuspect(job: JobRow): boolean {
  return job.status === 'running' && job.crashes > 0;
}

/** A renewal of the lease and a saved step leave the version alone. Both show that the worker is alive after all. */
function crashConditions(request: ClaimRequest, job: RunningJob): Condition[] {
  return [
    { kind: 'less', field: 'leaseUntil', value: getTakeoverThreshold(request.now), guard: 'lease' },
    { kind: 'equals', field: 'crashes', value: job.crashes, guard: 'crashes' },
    schemaIsKnown,
  ];
}

/** Whether one more crash fails the job. None does until `crashPeriod` after the first, so short outages are harmless. */
function hasCrashedTooOften({ maxCrashes, now }: ClaimRequest, job: RunningJob): boolean {
  return (
    job.crashes + 1 >= maxCrashes &&
    job.firstCrashAt !== undefined &&
    addDuration(job.firstCrashAt, durations.crashPeriod) < now
  );
}

/** Builds the write that fails a job whose workers keep crashing. */
function buildFailWrite(request: ClaimRequest, job: RunningJob): Write {
  const limit = request.maxCrashes;
  // The row counts a crash when the job is taken over, so the last one is missing there.
  const crashes = job.crashes + 1;
  const failure = {
    code: 'crashed-too-often',
    message: `${crashes} workers crashed or timed out while running this job (limit: ${limit})`,
    facts: { crashes, limit },
  };
  return buildEndWrite(request, job, { name: 'failed', data: failure }, { failure });
}

/** Builds the write that ends a job instead of taking it over. */
function buildEndWrite(
  request: ClaimRequest,
  job: RunningJob,
  event: NewEvent,
  fields: ChangedFields = {},
): Write {
  const change = extendChange(end(job, { ...event, trace: request.trace }), {
    set: { ...fields, ...describeCrash(request, job), attemptId: request.attemptId },
    add: { generation: 1 },
    when: crashConditions(request, job),
  });
  return buildTransition(job, change, request.now).writes[0];
}
