/*
 * Records one run of `simulate` as readable lines, so that a user can see how the run came to fail.
 *
 * The lines describe *effects* (what the code did, such as a write to DynamoDB or a sent message), injected faults and
 * telemetry events. The trace ends at the first *violation*, which is a check that has failed.
 */

import { assertNever } from '../../core/assert-never.ts';
import { parseEnvelope } from '../../core/cloud-event.ts';
import type { OutgoingMessage } from '../../core/ports/sender.ts';
import type { Row, StoreWrite } from '../../core/ports/store.ts';
import { listKeyValues } from '../../core/ports/table.ts';
import { isJobRow } from '../../core/stored/job-keys.ts';
import { isDynamicScheduleRow } from '../../core/stored/schedule-keys.ts';
import { counterKey } from '../../core/stored/semaphore-keys.ts';
import { isUserRecordField } from '../../core/stored/step-keys.ts';
import type { TelemetryEvent } from '../../core/telemetry/telemetry-event.ts';
import type { Instant } from '../../core/time.ts';
import { toFields } from '../../core/values/fields.ts';
import { getStatus, type JobRow } from '../../jobs/row/job-row.ts';
import { findCommitPoints } from '../faults/fault-points.ts';
import type { TriggeredFault } from '../faults/faults.ts';
import type { Effect, EffectOf } from '../recorder.ts';
import {
  findFailedConditions,
  isDebounceRow,
  isProgressWrite,
  isRenewalWrite,
  isScheduleRemoval,
  isScheduleSave,
  isTenantRow,
  toRecordedJob,
} from './recorded-writes.ts';

export interface TraceLine {
  readonly time: Instant;
  /** The worker, service or client that acted. The last line of a failed run has `FAILED` instead. */
  readonly actor: string;
  /** The job, table or service that was called. */
  readonly target?: string;
  readonly text: string;
  /**
   * Whether the line is left out of the short version of the trace. Details include telemetry, the list of planned
   * faults, and lanekeeper's bookkeeping writes.
   */
  readonly isDetail?: boolean;
}

/**
 * Matches a job's id, as in `invoice-<32 hex digits>`. The id may be followed by `:` or `#` and the job's incarnation,
 * a ULID that tells apart jobs that have reused a key.
 */
const jobIdPattern = /([\w-]+-[0-9a-f]{32})([:#][0-9A-Z]{26})?/g;

export class Trace {
  readonly lines: TraceLine[] = [];
  /**
   * Statistics for the run: how often each fault and telemetry event occurred, and anything else that was passed to
   * `count`. Unlike the lines, they continue after a violation.
   */
  readonly counts: Map<string, number> = new Map();
  violation: string | undefined;
  /** Maps each job's id to its name and key, which the lines show instead of the id. */
  readonly #jobLabels = new Map<string, string>();

  add(line: TraceLine): void {
    if (this.violation !== undefined) return;
    // The worker `job-invoice 2` becomes `invoice worker 2`, and `job-invoice.fifo` becomes `queue of invoice`.
    const actor = line.actor
      .replace(/^job-(\S+) (.*)$/, '$1 worker $2')
      .replace(/^job-([^.]+).*/, 'queue of $1');
    this.lines.push({ ...line, actor, text: this.#replaceJobIds(line.text) });
  }

  addEffect(effect: Effect): void {
    const jobs =
      effect.kind === 'commit' ? effect.newRows.flatMap((row) => toRecordedJob(row) ?? []) : [];
    for (const job of jobs) this.#jobLabels.set(job.id, `${job.name} ${job.key}`);
    this.add({ time: effect.time, actor: effect.actor, ...describeEffect(effect) });
  }

  addTelemetry({ kind, at: time, ...fields }: TelemetryEvent): void {
    const text = `${kind} ${JSON.stringify(fields)}`;
    this.add({ time, actor: 'telemetry', text, isDetail: true });
    this.count(`telemetry ${kind}`);
  }

  addFault({ time, kind, target }: TriggeredFault): void {
    this.add({ time, actor: target, text: `FAULT: ${kind}` });
    this.count(`fault ${kind}`);
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** Ends the trace. Later violations are ignored. */
  fail(time: Instant, violation: string): void {
    this.add({ time, actor: 'FAILED', text: violation });
    this.violation ??= this.#replaceJobIds(violation);
  }

  #replaceJobIds(text: string): string {
    return text.replaceAll(jobIdPattern, (match, id: string) => this.#jobLabels.get(id) ?? match);
  }
}

type Description = Omit<TraceLine, 'time' | 'actor'>;

function describeEffect(effect: Effect): Description {
  switch (effect.kind) {
    case 'commit':
      return describeCommit(effect);
    case 'create':
      return { target: 'bucket', text: `writes ${shortenKey(effect.key)}: ${effect.result}` };
    case 'delete':
      return { target: 'bucket', text: `deletes ${shortenKey(effect.key)}` };
    case 'send': {
      const { target, messages, results } = effect;
      const list = messages.map((message, i) => `${formatMessage(message)} (${results[i]?.kind})`);
      const receiver = target.replace(/^job-/, 'the queue of ');
      return { target: 'queues', text: `sends to ${receiver}: ${list.join(', ')}` };
    }
    case 'change-visibility':
      return { text: `changes the visibility of messages: ${effect.results.join(', ')}` };
    case 'code-started':
      return { text: `runs the code of ${effect.attempt.id}`, isDetail: true };
    case 'step-started':
      return {
        text: `runs step ${effect.name} of ${effect.attempt.id}, generation ${effect.attempt.generation}`,
      };
    case 'call-returned':
      return {
        text: `${effect.call} ${effect.name} of ${effect.attempt.id} returns`,
        isDetail: true,
      };
    case 'invocation-lost':
      return { text: effect.reason };
    default:
      return assertNever(effect);
  }
}

function describeCommit(commit: EffectOf<'commit'>): Description {
  // We describe a transaction by one of its writes. We prefer the write to a job's row, which isn't always first: the
  // transaction that gives a job its turn in a group or limit begins with a write to another row.
  const jobIndex = commit.writes.findIndex(({ key }) => isJobRow(key));
  const index = Math.max(0, jobIndex);
  const write = commit.writes[index];
  if (write === undefined) return { target: 'store', text: 'writes nothing' };
  const job = toRecordedJob(commit.newRows[index] ?? commit.oldRows[index]);
  if (isDynamicScheduleRow(write.key)) {
    const text = `${formatScheduleWrite(commit, index)}${formatResult(commit, index)}`;
    return { target: 'schedules', text };
  }
  // The point says what the commit is for, such as `claim` or `complete`.
  const [point] = findCommitPoints(commit.writes);
  const others = commit.writes.length === 1 ? '' : ` with ${commit.writes.length - 1} more`;
  return {
    target: job === undefined ? `table ${write.table}` : `job ${job.name} ${job.key}`,
    text: `${verbs[point ?? ''] ?? formatWrite(write)}${others}${formatResult(commit, index)}${formatDebounceChanges(commit, index)}${formatTenantChange(commit)}${formatScheduleChanges(commit)}`,
    // These writes are bookkeeping. `mark-reconciled` records that a job has nothing left to send, and a counter row
    // hands out positions in a group, or start times under a rate limit.
    isDetail: point === 'mark-reconciled' || String(write.key['sk']).startsWith(counterKey),
  };
}

/** The text for some kinds of commit to a job's row. Other commits are described by `formatWrite`. */
const verbs: Readonly<Record<string, string>> = {
  claim: 'starts',
  complete: 'finishes',
  wait: 'begins to wait',
  wake: 'wakes',
  assign: 'gives it its place in a group or limit',
  'mark-reconciled': 'records that nothing is left to send',
};

/** The text for a write that sets one of these fields of a job's row. The first match counts. */
const verbsByField: Readonly<Record<string, string>> = {
  supersededBy: 'supersedes',
  debounce: 'keeps it as the newest of its debounce key',
  closure: 'marks it, because its tenant is not open',
};

function formatWrite(write: StoreWrite): string {
  if (isRenewalWrite(write)) return 'renews its lease';
  const updatedFields = write.kind === 'update' ? Object.keys(write.set ?? {}) : [];
  // A job's saved steps, waits and notifications are fields with names such as `step#charge`.
  const records = updatedFields.filter(isUserRecordField);
  if (records.length > 0) return `saves ${records.join(', ').replaceAll('#', ' ')}`;
  if (isProgressWrite(write)) return 'reports progress';
  if (isDebounceRow(write.key)) return formatDebounceWrite(write, updatedFields);
  const verb = Object.entries(verbsByField).find(([field]) => updatedFields.includes(field));
  if (verb !== undefined) return verb[1];
  // Adding an `s` turns the kind of write into a verb, such as `puts` or `deletes`.
  if (!isJobRow(write.key)) return `${write.kind}s ${listKeyValues(write.key)[0]}`;
  return write.kind === 'put' ? 'submits' : `${write.kind}s`;
}

function formatDebounceWrite({ kind }: StoreWrite, updatedFields: readonly string[]): string {
  if (kind === 'delete') return 'forgets a debounce key';
  if (updatedFields.includes('lowestRank')) return 'bars the older jobs of a debounce key';
  return 'resets the version of a debounce key';
}

function formatResult(
  { result, writes, oldRows, newRows }: EffectOf<'commit'>,
  index: number,
): string {
  if (result.kind !== 'refused') return formatRow(newRows[index]);
  const row = oldRows[result.index];
  // Each condition of a write has a name, its `guard`, so we can say which conditions failed.
  const guards = findFailedConditions(writes[result.index]?.when, row).map(({ guard }) => guard);
  return `, REFUSED by ${guards.join(', ')}${formatRow(row)}`;
}

/** Names what a transaction does to other jobs of the same debounce key, which get no line of their own. */
function formatDebounceChanges({ oldRows, newRows }: EffectOf<'commit'>, index: number): string {
  const changes = newRows.map((row, other) => {
    const job = other === index || row === oldRows[other] ? undefined : toRecordedJob(row);
    if (job?.supersededBy) return `, and supersedes ${job.key}`;
    const hasReceivedTurn = job?.debounce?.mustRun && toRecordedJob(newRows[index])?.supersededBy;
    return hasReceivedTurn ? `, and passes its turn on to ${job.key}` : '';
  });
  return changes.join('');
}

/** Names the new status of a tenant, which an action saves in one transaction with its own row. */
function formatTenantChange({ writes, oldRows, newRows }: EffectOf<'commit'>): string {
  const index = writes.findIndex(({ key }) => isTenantRow(key));
  const [before, after] = [oldRows, newRows].map((rows) => rows[index]?.['status'] ?? 'open');
  return before === after ? '' : `, and the tenant is now ${after}`;
}

/** Names the dynamic schedules that a job has saved or removed in its `writes`. */
function formatScheduleChanges(commit: EffectOf<'commit'>): string {
  if (commit.result.kind !== 'committed') return '';
  const changes = commit.writes.map((write, index) =>
    isScheduleSave(write) || isScheduleRemoval(write)
      ? `, and ${formatScheduleWrite(commit, index)}`
      : '',
  );
  return changes.join('');
}

function formatScheduleWrite({ writes, oldRows }: EffectOf<'commit'>, index: number): string {
  const write = writes[index] as StoreWrite & { readonly kind: 'update' };
  const { name, key, cron, timeZone } = { ...oldRows[index], ...write.set } as Row;
  const schedule = name === undefined ? 'a missing schedule' : `schedule ${name} ${key}`;
  if (isScheduleSave(write)) return `saves ${schedule} as "${cron}" in ${timeZone}`;
  if (isScheduleRemoval(write)) return `removes ${schedule}`;
  const skipped = toFields(write.add)['skippedRuns'];
  if (skipped === undefined) return `records the next run of ${schedule}`;
  return `skips ${skipped === 1 ? 'a run' : `${skipped} runs`} of ${schedule}`;
}

function formatRow(row: Row | undefined): string {
  const job = toRecordedJob(row);
  if (job === undefined) return '';
  return `: ${getStatus(job)}${formatCause(job)}, generation ${job.generation}, version ${job.version}`;
}

function formatCause({ status, reason, failure, supersededBy }: JobRow): string {
  if (supersededBy) return ` by ${supersededBy.key}`;
  // A failed job has no `failure` if its data has been erased.
  if (status === 'failed' && failure) return ` (${failure.code}: ${failure.message})`;
  if (reason === 'retry' && failure) return ` (retry after ${failure.code})`;
  return reason === undefined ? '' : ` (${reason})`;
}

/**
 * Shortens an S3 key such as `results/<job id>/<incarnation>/0000000002/<attempt id>/invoice.txt` to `invoice.txt of
 * generation 2`. The name of a step's value keeps its prefix `steps/`.
 */
function shortenKey(key: string): string {
  return key.replace(/^results\/.*\/0*(\d+)\/[^/]+\/((?:steps\/)?[^/]+)$/, '$2 of generation $1');
}

/** Describes one of lanekeeper's own messages by its type and job key, and any other message by its group. */
function formatMessage({ groupId, body }: OutgoingMessage): string {
  try {
    const { type, key } = parseEnvelope(body);
    return `${type} of ${key}`;
  } catch {
    return `a message of group ${groupId}`;
  }
}
