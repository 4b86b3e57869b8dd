import { permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import type { Instant } from '../core/time.ts';
import { createEngine } from '../jobs/client/early-send.ts';
import { type Decision, updateJob } from '../jobs/follow-up/engine.ts';
import type { JobRow } from '../jobs/job-row.ts';
import { buildTransition } from '../jobs/job-writes.ts';
import {
  findUnpublished,
  readBacklog,
  resendEvents,
  type UnpublishedEvent,
} from '../operations/events.ts';
import { formatCount, formatNumber } from '../operations/format.ts';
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
    const backlog = await listBacklog(deployment, limit);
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
    const backlog = await listBacklog(deployment, limit);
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

async function listBacklog({ source, log }: Deployment, limit: number) {
  const { kind, value } = await readBacklog(source, limit);
  if (kind === 'cut-off') log(`stopped at ${limit}. Raise --limit to include the others`);
  return value;
}

function formatBacklog(backlog: readonly UnpublishedEvent[], now: Instant): readonly string[] {
  if (backlog.length === 0) return ['no events wait for their target'];
  return formatTable(
    backlog.map(({ event, type, time, nextTry, error }) => ({
      event,
      type,
      since: formatTime(time, now),
      'next try': nextTry && formatTime(nextTry, now),
      'last error': error,
    })),
  );
}

async function retryBacklog(deployment: Deployment, backlog: readonly UnpublishedEvent[]) {
  const formatShare = (count: number) =>
    `${formatNumber(count)} of ${formatCount(backlog.length, 'job')}`;
  const { published, unsent } = await resendEvents(deployment.source, backlog, (count) =>
    deployment.progress.setDetail(() => formatShare(count)),
  );
  deployment.printResult({ jobs: backlog.length, published, unsent, dryRun: false }, [
    ...unsent.map(({ event, reason }) => `${event} was not accepted: ${reason}`),
    `published the events of ${formatShare(published)}`,
  ]);
  return unsent.length === 0 ? 'succeeded' : 'failed';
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
