import { describeRecords } from '../console/record-model.ts';
import { assertNever } from '../core/assert-never.ts';
import type { JobId } from '../core/ids.ts';
import { countBytes } from '../core/json.ts';
import { elapsed, formatIsoTime, type Instant } from '../core/time.ts';
import { createJobId, type JobRow, type WaitingJob } from '../jobs/job-row.ts';
import { listNeededKeys } from '../jobs/result-objects.ts';
import { isUserRecordField } from '../jobs/steps/records.ts';
import { formatAge, formatCount } from '../operations/format.ts';
import { type Arguments, defineCommand } from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { alignColumns, formatTable, formatTime, splitAndIndent } from './format.ts';
import {
  buildTimeline,
  type JobHistory,
  readJobHistory,
  type TimelineEntry,
} from './job-history.ts';

export const jobArguments: Arguments = {
  usage: 'ID | NAME KEY',
  help: "the job's id, or two arguments: its name and its key",
  min: 1,
  max: 2,
};

export const jobsShow = defineCommand({
  arguments: jobArguments,
  options: {
    data: {
      type: 'boolean',
      default: false,
      help: 'also show input, progress, and the data of steps, notifications and events, which may be personal',
    },
    ...deploymentOptions,
  },
  notes: `The generation rises with each attempt, and when an operator takes the job from its worker or retries it.
The version rises with every change of the job's state.
A failure is an attempt whose run function threw an error or ran too long.
A crash is an attempt whose worker never reported back, so that its lease expired.
An interruption is an attempt that stopped at its abort signal.
All three count from zero again after each saved step or wait.
A candidate is an object that an attempt uploaded. It is promoted if it became the job's result.`,
  async run(shell, options, args) {
    const id = parseJobArguments(args);
    const { backend, printResult } = await connect(shell, options);
    const history = await readJobHistory(backend, id);
    printResult(
      toJson(history, options.data),
      formatHistory(history, backend.clock.now(), options.data),
    );
    return 'succeeded';
  },
});

export function parseJobArguments([idOrName = '', key]: readonly string[]): JobId {
  if (key !== undefined) return createJobId(idOrName, key);
  if (/^[A-Za-z0-9-]{1,64}-[0-9a-f]{32}$/.test(idOrName)) return idOrName as JobId;
  throw usageError(
    `a job id is the job's name, a dash and 32 hex digits, got "${idOrName}". You can also pass the name and the job key`,
  );
}

function toJson(history: JobHistory, showData: boolean) {
  // `JSON.stringify` omits the fields that are undefined. The events are part of the timeline.
  const fields = Object.entries(history.job).filter(([field]) => !isUserRecordField(field));
  const job = { ...Object.fromEntries(fields), events: undefined };
  const records = describeRecords(history.job, showData);
  const timeline = buildTimeline(history);
  const { candidates, failures, holders, children } = history;
  const related = { candidates, failures, holders, children };
  if (showData) return { job, records, timeline, ...related };
  return {
    job: { ...job, input: undefined, progress: undefined },
    records,
    timeline: timeline.map((entry) =>
      entry.kind === 'event' ? { ...entry, event: { ...entry.event, data: undefined } } : entry,
    ),
    ...related,
  };
}

/** Formats the job's row, its steps and waits, its children, its timeline, its failures, and the objects that its attempts uploaded. */
export function formatHistory(
  history: JobHistory,
  now: Instant,
  showData: boolean,
): readonly string[] {
  const timeline = buildTimeline(history).map((entry) => ({
    time: formatIsoTime(entry.time),
    type: entry.kind,
    gen: entry.generation,
    details: describeEntry(entry, showData),
  }));
  const neededKeys = listNeededKeys(history.job);
  const describeUnpromoted = (key: string) =>
    neededKeys.includes(key) ? 'saved by a step' : 'not promoted';
  const candidates = history.candidates.map(({ key, size, isPromoted }) => ({
    candidate: key,
    bytes: size,
    state: isPromoted ? 'promoted' : describeUnpromoted(key),
  }));
  const sections = [
    formatRecords(history.job, showData),
    formatChildren(history),
    formatTable(timeline),
    formatFailures(history),
    formatTable(candidates),
  ].filter((lines) => lines.length > 0);
  const summary = formatJob(history.job, now, showData, history.holders);
  return [...summary, ...sections.flatMap((lines) => ['', ...lines])];
}

function formatRecords(job: JobRow, showData: boolean): readonly string[] {
  return formatTable(
    describeRecords(job, showData).map(({ time, kind, name, state, endTime, data }) => ({
      time: formatIsoTime(time as Instant),
      type: kind,
      name,
      state: endTime === undefined ? state : `${state} at ${formatIsoTime(endTime as Instant)}`,
      ...(showData && { data }),
    })),
  );
}

function formatChildren({ children }: JobHistory): readonly string[] {
  return formatTable(
    children.map(({ succeeded, failed, open, firstFailed, firstOpen }) => ({
      children: succeeded + failed + open,
      succeeded,
      failed,
      open,
      'first failed': firstFailed,
      'first open': firstOpen,
    })),
  );
}

function formatFailures({ failures }: JobHistory): readonly string[] {
  return failures.flatMap(({ generation, failure: { code, message }, stack }) => {
    const text = `generation ${generation} failed with ${code}: ${message}`;
    return splitAndIndent(stack ? `${text}\n${stack}` : text);
  });
}

/** @param holders - the jobs that have the turn or the slots for which this job waits */
export function formatJob(
  job: JobRow,
  now: Instant,
  showData = false,
  holders: readonly JobId[] = [],
): readonly string[] {
  const status = job.erasedAt === undefined ? job.status : `${job.status}, erased`;
  const holdsGroup = job.status === 'failed' && job.turn !== undefined;
  const fields = {
    job: job.id,
    key: job.group === undefined ? job.jobKey : `${job.jobKey}, group ${job.groupId}`,
    status: `${status}, generation ${job.generation}, version ${job.version}`,
    waits: formatWait(job, now),
    'held by': holders.join(', ') || undefined,
    holds: holdsGroup ? 'its group, until it is retried or cancelled' : undefined,
    parent: job.parent?.id,
    'code version': job.codeVersion,
    'last change': formatTime(job.changedAt, now),
    'attempts used': `failures ${job.failures}, crashes ${job.crashes}, interruptions ${job.interruptions}`,
    'last waited': formatPastWaits(job),
    'retry reason': job.retryReason,
    'lease ends': job.status === 'running' ? formatTime(job.leaseUntil, now) : undefined,
    ...formatResultOrFailure(job),
    input: formatInput(job, showData),
    progress: job.status === 'running' && showData ? JSON.stringify(job.progress) : undefined,
    ...formatCleanup(job, now),
  };
  return alignColumns(Object.entries(fields).filter(([, text]) => text !== undefined));
}

export function formatWait(job: JobRow, now: Instant): string | undefined {
  if (job.status !== 'waiting') return undefined;
  const until = job.wakeAt === undefined ? '' : `, until ${formatTime(job.wakeAt, now)}`;
  return `for ${describeReason(job)}${until}`;
}

function describeReason({ reason, waitsFor = [], limit }: WaitingJob): string {
  const limitName = limit?.line.split('#')[1];
  switch (reason) {
    case 'time':
      return 'a time';
    case 'notification':
      return `the notification ${waitsFor.join(' or ')}`;
    case 'children':
      return 'its children';
    case 'retry':
      return 'a retry';
    case 'turn':
      return 'its turn';
    case 'slot':
      return `a slot of the limit ${limitName}`;
    case 'rate':
      return `the rate of the limit ${limitName}`;
    default:
      return assertNever(reason);
  }
}

function formatPastWaits(job: JobRow): string | undefined {
  const spans = {
    'its turn': job.waitedForTurn,
    'a slot': job.waitedForSlot,
    'the rate': job.waitedForRate,
  };
  const texts = Object.entries(spans).flatMap(([what, span]) =>
    span === undefined ? [] : `${formatAge(elapsed(...span))} for ${what}`,
  );
  return texts.join(', ') || undefined;
}

function formatCleanup({ dueKey, dueAt, ttl }: JobRow, now: Instant) {
  if (ttl !== undefined) return { expires: formatTime((ttl * 1_000) as Instant, now) };
  const isDue = dueAt !== undefined && dueKey?.startsWith('clean#');
  return isDue ? { 'cleanup due': formatTime(dueAt, now) } : {};
}

function formatResultOrFailure(job: JobRow) {
  if (job.status !== 'succeeded' || job.result === undefined)
    return { failure: job.failure && `${job.failure.code}: ${job.failure.message}` };
  const { key, size, contentType } = job.result;
  return { result: `${key}, ${formatCount(size, 'byte')}, ${contentType}` };
}

/** A large input is stored in S3, and only its key is shown. */
function formatInput({ input, inputKey }: JobRow, showData: boolean): string | undefined {
  if (input === undefined) return inputKey;
  return showData ? input : `${formatCount(countBytes(input), 'byte')} in the row`;
}

export function describeEntry(entry: TimelineEntry, showData = false): string {
  switch (entry.kind) {
    case 'event':
      return describeEvent(entry, showData);
    case 'attempt': {
      const { attemptId, isTakeover, worker } = entry;
      const start = isTakeover ? 'took over' : 'started';
      return [attemptId, start, worker && `in request ${worker}`].filter(Boolean).join(' ');
    }
    case 'attempt-ended':
      return entry.code;
    case 'refused': {
      const { action, attemptId, reason, currentGeneration, supersededBy } = entry;
      const text = `"${action}" of ${attemptId}: ${reason} by generation ${currentGeneration}`;
      return supersededBy === undefined ? text : `${text} (${supersededBy})`;
    }
    case 'cancel-requested':
    case 'erased':
      return entry.reason === undefined ? '' : `reason: ${entry.reason}`;
    default:
      return assertNever(entry);
  }
}

function describeEvent(
  { event: { sequence, type, data }, isPublished }: TimelineEntry & { kind: 'event' },
  showData: boolean,
): string {
  const text = `${sequence}: ${type}, ${isPublished ? 'published' : 'not published yet'}`;
  return showData && data !== undefined ? `${text}  ${JSON.stringify(data)}` : text;
}
