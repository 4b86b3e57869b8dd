/*
 * Publishes past events of jobs again, for example so that a new or repaired consumer can process them. A job's events
 * stay in its DynamoDB row after they have been published, so we read them from there. A replay first selects the
 * matching events and sorts them by time, and then sends them at a limited rate.
 */

import { createEnvelope } from '../../core/cloud-event.ts';
import { fatal } from '../../core/failures/failure.ts';
import { isName, type JobId } from '../../core/ids.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Row, Store } from '../../core/ports/store.ts';
import { checkSettingNames } from '../../core/setting-names.ts';
import { isJobRow, jobRowKey, parseJobName } from '../../core/stored/job-keys.ts';
import { tables, targets } from '../../core/stored/names.ts';
import { ignoreObserverErrors } from '../../core/telemetry/instrument.ts';
import { type Instant, milliseconds, parseIsoTime } from '../../core/time.ts';
import { parseJobRowOrReport, readWellFormedJob } from '../engine/malformed-rows.ts';
import { createMessage } from '../engine/messages.ts';
import type { Send } from '../engine/send-batches.ts';
import type { JobRow } from '../row/job-row.ts';
import { Publisher } from './publisher.ts';

/** Selects the events to replay. An event must match all fields. At least `job`, `group` or `since` is required. */
export interface ReplayFilter {
  /** The id of one job. @default all jobs */
  readonly job?: JobId | undefined;
  /** The id of one message group. @default all groups */
  readonly group?: string | undefined;
  /** The name of the job's definition. @default all definitions */
  readonly name?: string | undefined;
  /** Events committed at or after this time, in ISO 8601 with a time zone. @default no lower limit */
  readonly since?: string | undefined;
  /** Events committed before this time. @default no upper limit */
  readonly until?: string | undefined;
}

/** Options of {@link replayEvents}. */
export interface ReplaySettings {
  /**
   * The names of the consumers that the replay is for. All other consumers skip its events.
   *
   * A consumer also skips the events that it remembers having processed. It remembers an event for 36 days, so it
   * processes older events again.
   *
   * @default all consumers
   */
  readonly for?: readonly string[] | undefined;
  /**
   * A label for this replay, such as `fix-totals`. It makes the consumers in `for` process even the events that they
   * have already processed. They process each event once per label, so repeating a replay with the same label doesn't
   * repeat the work. The label has no effect on projections, which keep a table up to date from events.
   *
   * @default no label, so consumers skip the events that they remember
   */
  readonly as?: string | undefined;
  /** The maximum number of events per second. @default 100 */
  readonly rate?: number;
  /** Counts the events without sending them. @default false */
  readonly dryRun?: boolean;
}

/** The result of {@link replayEvents}. */
export interface ReplayReport {
  /** The number of jobs with matching events. */
  readonly jobs: number;
  /** The number of matching events. */
  readonly events: number;
  readonly sent: number;
  /** Events that the topic did not accept, and the later events of their groups. The replay gives up after 1,000. */
  readonly unsent: readonly { readonly event: string; readonly group: string }[];
  /** The number of events that were not sent because their job's data was erased while the replay was running. */
  readonly erased: number;
  /** The first 1,000 jobs whose rows no longer have their first events. */
  readonly incomplete: readonly JobId[];
  /** The number of jobs that were skipped because a newer deployment wrote them, or their rows are malformed. */
  readonly unreadable: number;
}

const defaultRate = 100;
/** The most events that one replay may select. We sort them in memory, where a million take about 250 MB. */
const maxEvents = 1_000_000;
/** Limits the lists of a report, so that they don't fill the memory. */
const maxListLength = 1_000;

/** The dependencies and settings of one replay, and the totals that it collects for its report. */
interface Replay extends Pick<Backend, 'store' | 'clock' | 'random' | 'observe'> {
  readonly send: Send;
  readonly settings: ReplaySettings;
  readonly counts: Record<'jobs' | 'events' | 'sent' | 'erased' | 'unreadable', number>;
  readonly unsent: ReplayReport['unsent'][number][];
  readonly incomplete: JobId[];
}

/** An event without its data. */
interface EventReference {
  readonly eventId: string;
  readonly jobId: JobId;
  readonly groupId: string;
  readonly time: Instant;
}

/**
 * Publishes past events again. The events of one job keep their order, and the events of a group are sent by time.
 *
 * Each event keeps its id and has `replay` set. An event that has never been published is skipped, because the relay,
 * the Lambda function that publishes new events, will send it.
 *
 * Without `filter.job`, this scans the jobs table. In addition, each event costs one read when it is sent.
 *
 * @throws Failure `replay-invalid` for invalid arguments or over a million events, and `job-unknown` if `filter.job`
 * doesn't exist
 */
export async function replayEvents(
  backend: Backend,
  filter: ReplayFilter,
  settings: ReplaySettings = {},
): Promise<ReplayReport> {
  const replay = await prepareReplay(backend, filter, settings);
  return settings.dryRun ? replay.preview : replay.send();
}

/** A replay whose events have been selected, but not sent yet. */
interface PreparedReplay {
  /** The report of a dry run. */
  readonly preview: ReplayReport;
  /** When the oldest selected event happened, if any was selected. */
  readonly firstEventTime: Instant | undefined;
  /** Publishes the selected events, and none that was added since. Call it only once. */
  send(): Promise<ReplayReport>;
  /** Returns how many events have been sent so far, even if `send` has thrown an error. */
  countSent(): number;
}

/** Selects the events without sending them, so that the command line can first ask the operator to confirm. */
export async function prepareReplay(
  backend: Backend,
  filter: ReplayFilter,
  settings: ReplaySettings,
): Promise<PreparedReplay> {
  checkSettingNames('the filter of replayEvents', filter, {
    job: true,
    group: true,
    name: true,
    since: true,
    until: true,
  });
  checkSettingNames('replayEvents', settings, { for: true, as: true, rate: true, dryRun: true });
  const problem = findInvalidArgument(filter, settings);
  if (problem !== undefined) throw fatal('replay-invalid', problem);

  const since = parseReplayTime('since', filter.since) ?? 0;
  const until = parseReplayTime('until', filter.until) ?? Infinity;
  if (since >= until)
    throw fatal(
      'replay-invalid',
      `"since" must be before "until", got ${filter.since} and ${filter.until}`,
    );

  const replay = createReplay(backend, settings);
  const { counts, unsent, incomplete } = replay;
  const events = await findEvents(replay, filter, { since, until });
  async function send(): Promise<ReplayReport> {
    await sendEvents(replay, events);
    if (counts.sent > 0)
      replay.observe({ kind: 'events-replayed', at: replay.clock.now(), count: counts.sent });
    return { ...counts, unsent, incomplete };
  }
  const preview = { ...counts, unsent: [], incomplete };
  return { preview, firstEventTime: events[0]?.time, send, countSent: () => counts.sent };
}

function findInvalidArgument(
  { job, group, since }: ReplayFilter,
  { for: consumers, as: name, rate = defaultRate }: ReplaySettings,
): string | undefined {
  if (job === undefined && group === undefined && since === undefined)
    return 'a replay needs a job, a group or a start time';
  if (!(rate > 0))
    return `the option "rate" must be a number of events per second above 0, got ${rate}`;
  if (consumers !== undefined && !isListOfNames(consumers))
    return `the option "for" must be a list of consumer names, got ${JSON.stringify(consumers)}`;
  if (name === undefined) return undefined;

  if (!/^[\w.-]{1,64}$/.test(name))
    return `the name of a replay must have 1 to 64 letters, digits, dots, dashes or underscores, got ${JSON.stringify(name)}`;
  if (consumers === undefined)
    return `the option "as" ("${name}") makes consumers repeat events that they have already processed. List the consumers that should repeat them in the option "for"`;
  return undefined;
}

const isListOfNames = (names: readonly string[]): boolean =>
  Array.isArray(names) && names.length > 0 && names.every(isName);

const isoTimeWithZone = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

function parseReplayTime(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const time =
    typeof text === 'string' && isoTimeWithZone.test(text) ? parseIsoTime(text) : undefined;
  if (time !== undefined) return time;
  throw fatal(
    'replay-invalid',
    `the option "${name}" must be a time with a zone, such as "2026-12-01T13:00:00Z", got ${JSON.stringify(text)}`,
  );
}

function createReplay(backend: Backend, settings: ReplaySettings): Replay {
  const { store, clock, random } = backend;
  const observe = ignoreObserverErrors(backend.observe);
  const send = new Publisher(backend).open(undefined);
  const counts = { jobs: 0, events: 0, sent: 0, erased: 0, unreadable: 0 };
  return { store, clock, random, observe, send, settings, counts, unsent: [], incomplete: [] };
}

/** Counts the matching events, and returns them sorted by time. */
async function findEvents(
  replay: Replay,
  filter: ReplayFilter,
  { since, until }: Record<'since' | 'until', number>,
): Promise<readonly EventReference[]> {
  const { store, counts, incomplete } = replay;
  const found: EventReference[] = [];
  for await (const row of selectRows(store, filter.job)) {
    const job = parseJobRowOrReport(replay, row);
    if (job === undefined) counts.unreadable += 1;
    if (job === undefined || !matchesFilter(job, filter)) continue;
    // Events are numbered from 1, so `lastEvent` is also the number of events that the job has ever had.
    const isMissingEvents = job.events.length < job.lastEvent;
    if (isMissingEvents && incomplete.length < maxListLength) incomplete.push(job.id);

    const events = listPublishedEvents(job).filter(({ time }) => time >= since && time < until);
    // A job counts once if it has any matching event.
    counts.jobs += Math.min(1, events.length);
    counts.events += events.length;
    found.push(...keepJobOrder(events));
    checkEventCount(found.length);
  }
  return found.sort((a, b) => a.time - b.time);
}

function checkEventCount(count: number): void {
  if (count <= maxEvents) return;
  throw fatal(
    'replay-invalid',
    `more than ${maxEvents} events match, and none was sent. Replay them in parts, with the options "since" and "until"`,
  );
}

/** Reads the row of one job, or of all jobs if there is no id. */
async function* selectRows(store: Store, jobId: JobId | undefined): AsyncGenerator<Row> {
  if (jobId === undefined) {
    for await (const row of store.scan(tables.jobs)) if (isJobRow(row)) yield row;
    return;
  }
  const row = await store.read(tables.jobs, jobRowKey(jobId));
  if (row === undefined)
    throw fatal(
      'job-unknown',
      `there is no job ${jobId}. Run "lanekeeper jobs list ${parseJobName(jobId)}"`,
    );
  yield row;
}

function matchesFilter(job: JobRow, { name, group }: ReplayFilter): boolean {
  return (name ?? job.name) === job.name && (group ?? job.groupId) === job.groupId;
}

/** Lists the job's events that have been published before. `published` is the sequence number of the last one. */
function listPublishedEvents({
  id: jobId,
  groupId,
  events,
  published,
}: JobRow): readonly EventReference[] {
  return events
    .filter(({ sequence }) => sequence <= published)
    .map(({ id, time }) => ({ eventId: id, jobId, groupId, time }));
}

/**
 * Adjusts the times of one job's events, so that sorting by time can't reorder them. The clocks of workers differ, so
 * an event can seem older than its predecessor. Such an event gets its predecessor's time.
 */
function keepJobOrder(events: readonly EventReference[]): readonly EventReference[] {
  let latest = 0 as Instant;
  return events.map((event) => {
    if (event.time > latest) latest = event.time;
    return { ...event, time: latest };
  });
}

const hasGivenUp = ({ unsent }: Replay): boolean => unsent.length >= maxListLength;

/**
 * Sends the events in about ten chunks per second, to keep to `rate`. Within a chunk, groups are sent in parallel, and
 * each group's events one by one. If an event is not accepted, we stop its group, so that no later event overtakes it.
 */
async function sendEvents(replay: Replay, events: readonly EventReference[]): Promise<void> {
  const { unsent } = replay;
  const { rate = defaultRate } = replay.settings;
  const chunkSize = Math.max(1, Math.floor(rate / 10));
  const stoppedGroups = new Set<string>();
  for (let start = 0; start < events.length && !hasGivenUp(replay); start += chunkSize) {
    if (start > 0) await replay.clock.sleep(milliseconds(Math.ceil((chunkSize * 1_000) / rate)));
    const chunk = events.slice(start, start + chunkSize);
    const sendGroup = async (group: string) => {
      for (const event of chunk.filter(({ groupId }) => groupId === group)) {
        if (stoppedGroups.has(group) || !(await sendEvent(replay, event))) {
          unsent.push({ event: event.eventId, group });
          stoppedGroups.add(group);
        }
      }
    };
    await Promise.all([...new Set(chunk.map(({ groupId }) => groupId))].map(sendGroup));
  }
}

/**
 * Sends one event, and returns false if the topic didn't accept it.
 *
 * We read the job's row again first, because the job's data may have been erased since we selected the event. An erased
 * event is skipped. That is not a failure, so we return true.
 */
async function sendEvent(
  { store, random, send, settings, counts }: Replay,
  { jobId, eventId }: EventReference,
): Promise<boolean> {
  const job = await readWellFormedJob(store, jobId);
  const event = job?.events.find(({ id }) => id === eventId);
  if (job === undefined || event === undefined) {
    counts.erased += 1;
    return true;
  }
  const message = createMessage({
    ...createEnvelope(job, event),
    replay: true,
    ...(settings.for && { replayfor: settings.for.join(',') }),
    ...(settings.as && { replayas: settings.as }),
  });
  // We use a new deduplication id. With the original id, SQS and SNS could drop the replayed event as a duplicate.
  const { kind } = await send(targets.events, { ...message, id: random.ulid() });
  if (kind === 'sent') counts.sent += 1;
  return kind === 'sent';
}
