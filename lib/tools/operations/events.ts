import type { StoredEvent } from '../../core/cloud-event.ts';
import type { Failure } from '../../core/failures/failure.ts';
import type { JobId } from '../../core/ids.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Store } from '../../core/ports/store.ts';
import { dueIndex, tables, targets } from '../../core/resources/resources.ts';
import type { TelemetryEvent } from '../../core/telemetry/telemetry-event.ts';
import { elapsed, type Instant } from '../../core/time.ts';
import { readDeployedJobs } from '../../jobs/define/deployed-jobs.ts';
import { SharedFills } from '../../jobs/lines/shared-fills.ts';
import { type FollowUpRun, followUp } from '../../jobs/outbox/follow-up.ts';
import { Publisher } from '../../jobs/outbox/publisher.ts';
import { listDueKeys } from '../../jobs/row/due.ts';
import { findGivenUpTurn, type JobRow, parseJobId } from '../../jobs/row/job-row.ts';
import { readWellFormedJob } from '../../jobs/row/malformed-rows.ts';
import { formatCommand, type Outcome, type Preview } from './action.ts';
import { type Alert, reportUnreadable } from './findings.ts';
import { formatAge, formatCount, formatNumber } from './format.ts';
import { linkJob } from './jobs/phrases.ts';
import { cutOff, type Found, found, readSection } from './section.ts';
import type { JobSource } from './source.ts';
import { code, joinSentences, say } from './text.ts';

/** The first event of a job that its target has not accepted. The job's later events wait behind it. */
export interface UnpublishedEvent {
  readonly event: string;
  readonly job: JobId;
  readonly name: string;
  readonly key: string;
  /** The key of the job's group, if that waits until the event is published. */
  readonly waitingGroup: string | undefined;
  readonly type: string;
  readonly target: string;
  readonly time: Instant;
  /** When the timer sends it again. */
  readonly nextTry: Instant | undefined;
  /** What AWS answered to the last try. */
  readonly error: string | undefined;
}

/** How many jobs are read. Each costs a read unit. */
const limits = { overview: 5, page: 40, resend: 1_000 } as const;

/** A project without jobs has no table for them, and no events. */
export function readEvents(source: JobSource, limit: number = limits.page) {
  const hasJobs = source.catalog.jobs.length > 0;
  return readSection(async () => (hasJobs ? readBacklog(source, limit) : found([])));
}

export async function checkEvents(source: JobSource): Promise<readonly Alert[]> {
  const backlog = await readEvents(source, limits.overview);
  if (backlog.kind === 'failed') return [reportUnreadable('the late events', backlog.reason)];
  const [oldest] = backlog.value;
  if (oldest === undefined) return [];
  const { job: id, name, key, type, error, waitingGroup } = oldest;
  const age = formatAge(elapsed(oldest.time, source.backend.clock.now()));
  return [
    {
      kind: 'events',
      title: say`The events of ${formatJobCount(backlog)} are late`,
      detail: joinSentences(
        say`${code(type)} of ${linkJob({ id, key })} has not been published for ${age}.`,
        waitingGroup !== undefined && say`Group ${waitingGroup} of ${name} waits for that.`,
        error !== undefined && say`The last error was ${code(error)}.`,
        say`The timer keeps trying.`,
      ),
      link: { label: 'Open events', to: { kind: 'events' } },
      command: formatCommand(source, 'outbox list'),
    },
  ];
}

/** Reads up to `limit` jobs from the index `due`, and returns their unpublished events, oldest first. */
export async function readBacklog(
  { backend: { store } }: JobSource,
  limit: number,
): Promise<Found<readonly UnpublishedEvent[]>> {
  const { kind, value: ids } = cutOff(await listDueJobs(store, limit + 1), limit);
  const jobs = await Promise.all(ids.map((id) => readWellFormedJob(store, id)));
  const events = jobs.flatMap((job) => {
    // While a job has `needsRelay`, nobody has tried to publish its event yet.
    const event = job && !job.needsRelay && findUnpublished(job);
    if (!event) return [];
    const { id, name, key, dueAt: nextTry, publishError: error } = job;
    const { type, time } = event;
    const target = targets.events;
    const waitingGroup = findAwaitedEvent(job) && job.groupId;
    return {
      event: event.id,
      job: id,
      name,
      key,
      waitingGroup,
      type,
      target,
      time,
      nextTry,
      error,
    };
  });
  return { kind, value: events.sort((a, b) => a.time - b.time) };
}

/** A job that was retried before its event went out is in `check`, and all others are in `send`. */
async function listDueJobs(store: Store, limit: number): Promise<readonly JobId[]> {
  // A job that changes while we read can turn up twice.
  const ids = new Set<JobId>();
  for (const pk of [...listDueKeys('send'), ...listDueKeys('check')]) {
    const query = { index: dueIndex.index, pk, limit: limit - ids.size };
    for await (const entry of store.query(tables.jobs, query)) ids.add(parseJobId(entry));
    if (ids.size === limit) break;
  }
  return [...ids];
}

/** Returns the event for which a job's group waits, if its target has refused it or was down. */
export function findAwaitedEvent(job: JobRow): StoredEvent | undefined {
  const keepsTurn = findGivenUpTurn(job) !== undefined;
  return keepsTurn && job.publishError !== undefined ? findUnpublished(job) : undefined;
}

export function findUnpublished({ events, published }: JobRow): StoredEvent | undefined {
  return events.find(({ sequence }) => sequence > published);
}

function formatJobCount({ kind, value }: Found<readonly unknown[]>): string {
  return `${kind === 'cut-off' ? 'at least ' : ''}${formatCount(value.length, 'job')}`;
}

const noBacklog = 'All events are published.';

export async function previewResend(source: JobSource): Promise<Preview> {
  const backlog = await readBacklog(source, limits.page);
  const isPossible = backlog.value.length > 0;
  const effects = [
    say`This sends the events of ${formatJobCount(backlog)} now, oldest first, instead of at the timer's next try.`,
    say`If an event is still not accepted, the timer keeps trying.`,
  ];
  return {
    title: 'Send the late events again?',
    button: 'Resend',
    effects: isPossible ? effects : [say`${noBacklog}`],
    isPossible,
    command: formatCommand(source, 'outbox retry'),
  };
}

export async function applyResend(source: JobSource): Promise<Outcome> {
  const { value: backlog } = await readBacklog(source, limits.resend);
  if (backlog.length === 0) return { kind: 'unchanged', message: say`${noBacklog}` };
  const { published, unsent } = await resendEvents(source, backlog);
  const problem = unsent[0] && say` The first error was ${code(unsent[0].reason)}.`;
  return {
    kind: published > 0 ? 'done' : 'refused',
    message: say`Published the events of ${formatNumber(published)} of ${formatCount(backlog.length, 'job')}.${problem}`,
  };
}

/** Follows the jobs up as the timer would, but one after the other, so that the events of a group keep their order. */
export async function resendEvents(
  { backend }: JobSource,
  backlog: readonly UnpublishedEvent[],
  onPublished?: (jobCount: number) => void,
) {
  const unsent: { readonly event: string; readonly reason: string }[] = [];
  let error: Failure | undefined;
  const run = await createFollowUpRun(backend, (report) => {
    if (report.kind === 'bookkeeping-failed') error = report.failure;
    if (report.kind === 'publish-delayed' || report.kind === 'event-rejected')
      unsent.push({ event: report.event, reason: report.failure.message });
  });
  let published = 0;
  for (const { job: id } of backlog) {
    const failuresBefore = unsent.length;
    const job = await readWellFormedJob(run.store, id);
    if (job !== undefined) await followUp(run, job);
    if (error !== undefined) throw error;
    if (unsent.length === failuresBefore) published += 1;
    onPublished?.(published);
  }
  return { published, unsent };
}

/** The follow-up also sets a job's expiry, so it needs the deployed retentions. */
async function createFollowUpRun(
  backend: Backend,
  observe: (event: TelemetryEvent) => void,
): Promise<FollowUpRun> {
  const { store, clock, random } = backend;
  const deployed = await readDeployedJobs(backend)();
  const send = new Publisher(backend).open(undefined);
  const engine = { store, clock, random, observe, deployed, send };
  return { ...engine, caller: 'timer', fills: new SharedFills(engine), hasTimeLeft: () => true };
}
