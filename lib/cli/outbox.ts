import type { StoredEvent } from '../core/cloud-event.ts';
import { permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import { dueIndex, tables, targets } from '../core/resources.ts';
import type { TelemetryEvent } from '../core/telemetry-event.ts';
import type { Instant } from '../core/time.ts';
import { readDeployedJobs } from '../jobs/deployment.ts';
import { listDueKeys } from '../jobs/due.ts';
import { createEngine } from '../jobs/early-send.ts';
import { type Decision, updateJob } from '../jobs/engine.ts';
import { type FollowUpRun, followUp } from '../jobs/follow-up.ts';
import { type JobRow, parseJobId } from '../jobs/job-row.ts';
import { buildTransition } from '../jobs/job-writes.ts';
import { SharedFills } from '../jobs/lines/shared-fills.ts';
import { readWellFormedJob } from '../jobs/malformed-rows.ts';
import { getEventTarget } from '../jobs/messages.ts';
import { formatCount } from '../operations/format.ts';
import { Publisher } from '../outbox/publisher.ts';
import type { Backend } from '../ports/backend.ts';
import type { Store } from '../ports/store.ts';
import { defineCommand, dryRunOption, parseInteger } from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { formatTable, formatTime } from './format.ts';

const limitOption = {
  type: 'string',
  value: 'N',
  default: '1000',
  help: 'stop after this many jobs',
} as const;

export const outboxBacklog = defineCommand({
  options: { limit: limitOption, ...deploymentOptions },
  notes: 'It shows the first unpublished event of each job. The later ones wait behind it.',
  async run(shell, options) {
    const limit = parseInteger('--limit', options.limit);
    const deployment = await connect(shell, options);
    const backlog = await readBacklog(deployment, limit);
    deployment.printList(backlog, formatBacklog(backlog, deployment.backend.clock.now()));
    return 'succeeded';
  },
});

export const outboxRetry = defineCommand({
  options: { limit: limitOption, 'dry-run': dryRunOption, ...deploymentOptions },
  notes: "The exit code is 1 if a target didn't accept an event.",
  async run(shell, options) {
    const limit = parseInteger('--limit', options.limit);
    const deployment = await connect(shell, options);
    const backlog = await readBacklog(deployment, limit);
    if (!options['dry-run']) return retryBacklog(deployment, backlog);
    deployment.printResult({ jobs: backlog.length, dryRun: true }, [
      `would send the events of ${formatCount(backlog.length, 'job')}`,
    ]);
    return 'succeeded';
  },
});

export const outboxDrop = defineCommand({
  arguments: { usage: 'EVENT', help: 'an event id from "outbox backlog"', min: 1, max: 1 },
  options: { 'dry-run': dryRunOption, ...deploymentOptions },
  notes: 'The event then counts as published. Consumers see a gap in its sequence.',
  async run(shell, options, [event = '']) {
    const id = parseEventArgument(event);
    const dryRun = options['dry-run'];
    const { backend, printResult } = await connect(shell, options);
    const kind = await updateJob(createEngine(backend), id, (job, now) => {
      const decision = decideDrop(job, event, now);
      return dryRun ? { result: decision.result } : decision;
    });
    const dropped = `${dryRun ? 'would drop' : 'dropped'} ${event}`;
    printResult({ kind, event, dryRun }, [
      kind === 'dropped' ? dropped : `${event} was already published or dropped`,
    ]);
    return 'succeeded';
  },
});

/** The first event of a job that its target has not accepted. */
export interface UnpublishedEvent {
  readonly event: string;
  readonly job: JobId;
  readonly type: string;
  readonly target: string;
  readonly time: Instant;
  /** When the timer sends it again. */
  readonly nextTry: Instant | undefined;
}

/** Reads up to `limit` events from the index `due`, and sorts them oldest first. */
export async function readBacklog(
  { backend: { store }, log }: Pick<Deployment, 'backend' | 'log'>,
  limit: number,
): Promise<readonly UnpublishedEvent[]> {
  // A job that changes while we read can turn up twice.
  const backlog = new Map<JobId, UnpublishedEvent>();
  for await (const id of listDueJobs(store)) {
    const job = await readWellFormedJob(store, id);
    // While a job has `needsRelay`, nobody has tried to publish its event yet.
    const event = job && !job.needsRelay && findUnpublished(job);
    if (!event) continue;
    if (backlog.size === limit) {
      log(`stopped at ${limit}. Raise --limit to include the others`);
      break;
    }
    const { type, time } = event;
    const target = getEventTarget(job);
    backlog.set(id, { event: event.id, job: id, type, target, time, nextTry: job.dueAt });
  }
  return [...backlog.values()].sort((a, b) => a.time - b.time);
}

/** A job that was retried before its event went out is in `check`, and all others are in `send`. */
async function* listDueJobs(store: Store): AsyncGenerator<JobId> {
  for (const pk of [...listDueKeys('send'), ...listDueKeys('check')])
    for await (const entry of store.query(tables.jobs, { index: dueIndex.index, pk }))
      yield parseJobId(entry);
}

function findUnpublished({ events, published }: JobRow): StoredEvent | undefined {
  return events.find(({ sequence }) => sequence > published);
}

function formatBacklog(backlog: readonly UnpublishedEvent[], now: Instant): readonly string[] {
  if (backlog.length === 0) return ['no events wait for their target'];
  return formatTable(
    backlog.map(({ event, type, time, nextTry }) => ({
      event,
      type,
      since: formatTime(time, now),
      'next try': nextTry && formatTime(nextTry, now),
    })),
  );
}

/** Follows the jobs up as the timer would, but one after the other, so that the events of a group keep their order. */
async function retryBacklog(deployment: Deployment, backlog: readonly UnpublishedEvent[]) {
  const unsent: { readonly event: string; readonly reason: string }[] = [];
  const run = await createFollowUpRun(deployment.backend, (report) => {
    if (report.kind === 'publish-delayed' || report.kind === 'event-rejected')
      unsent.push({ event: report.event, reason: report.failure.message });
  });
  let published = 0;
  const formatProgress = () => `${published} of ${formatCount(backlog.length, 'job')}`;
  deployment.progress.setDetail(formatProgress);
  for (const { job: id } of backlog) {
    const failuresBefore = unsent.length;
    const job = await readWellFormedJob(run.store, id);
    if (job !== undefined) await followUp(run, job);
    if (unsent.length === failuresBefore) published += 1;
  }
  deployment.printResult({ jobs: backlog.length, published, unsent, dryRun: false }, [
    ...unsent.map(({ event, reason }) => `${event} was not accepted: ${reason}`),
    `published the events of ${formatProgress()}`,
  ]);
  return unsent.length === 0 ? 'succeeded' : 'failed';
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

function parseEventArgument(event: string): JobId {
  const [, id] = /^([A-Za-z0-9-]{1,64}-[0-9a-f]{32}):\w+:\d+$/.exec(event) ?? [];
  if (id !== undefined) return id as JobId;
  throw usageError(`EVENT must be an id from "lanekeeper outbox backlog", got "${event}"`);
}

/** It is a transition and not a mark, so that the mark of a follow-up that is under way can't undo it. */
function decideDrop(
  job: JobRow | undefined,
  eventId: string,
  now: Instant,
): Decision<'dropped' | 'already'> {
  const event = job?.events.find(({ id }) => id === eventId);
  if (job === undefined || event === undefined)
    throw permanent(
      'event-unknown',
      `there is no event ${eventId}. Find events with "lanekeeper outbox backlog"`,
    );
  if (event.sequence <= job.published) return { result: 'already' };
  const first = findUnpublished(job);
  if (first !== event)
    throw permanent('events-unpublished', `${eventId} waits behind ${first?.id}. Drop that first`);
  const transition = buildTransition(job, { set: { published: event.sequence } }, now);
  return { result: 'dropped', transition };
}

export function isCommandTarget(target: string): boolean {
  return target.startsWith(targets.commands(''));
}
