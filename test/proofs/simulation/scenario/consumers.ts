import { jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import {
  defineConsumer,
  deltaProjection,
  type EventOf,
  snapshotProjection,
} from '../../../../lib/index.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import { definePlainTable } from '../../../support/tables.ts';
import { discardedKey, eraseFamily, temporaryKey } from './erasing.ts';
import { declareTasks, type JobName, jobs } from './jobs.ts';
import { retry } from './queues.ts';

type TaskEvent = EventOf<(typeof jobs)[JobName]>;

const consumerTable = definePlainTable('consumers');

const allJobs = [jobs.task, jobs.other, jobs.ordered] as const;

/** Stores the id of each job's latest event, except for the job `other`. */
const latestEvents = snapshotProjection({
  events: allJobs,
  name: 'latest',
  table: consumerTable,
  change: (event) =>
    getJobName(event) === 'other'
      ? { kind: 'skip' }
      : { kind: 'put', key: rowKey('latest', event.job.id), fields: { id: event.id } },
});

/** Counts how often the jobs of each group have succeeded and failed. */
const totals = deltaProjection({
  events: allJobs,
  name: 'totals',
  table: consumerTable,
  change: (event) =>
    getStatus(event) === 'cancelled'
      ? { kind: 'skip' }
      : { kind: 'add', key: rowKey('totals', event.job.groupId), add: { [getStatus(event)]: 1 } },
  // The missing events of an erased job are skipped.
  onGap: { fillOrResync: async ({ lastSequence }) => ({ writes: [], lastSequence }) },
});

/** Both loggers select the job `ordered`, so their inbox entries must not collide. */
const jobsByLogger = {
  mailer: [jobs.task, jobs.ordered],
  archiver: [jobs.other, jobs.ordered],
} as const;

type LoggerName = keyof typeof jobsByLogger;

export const consumers = [
  defineConsumer({
    name: 'projector',
    events: allJobs,
    retry,
    projections: [latestEvents, totals],
  }),
  defineLogger('mailer'),
  defineLogger('archiver'),
];

/** Defines a consumer that appends the id of each event to a log for its job. The archiver erases some jobs first. */
function defineLogger(name: LoggerName) {
  const erases = name === 'archiver';
  return defineConsumer({
    name,
    events: jobsByLogger[name],
    uses: [consumerTable, ...(erases ? declareTasks('ordered', 'child') : [])],
    retry,
    async handle(event, { done, jobs: client }) {
      if (erases && event.job.key === temporaryKey)
        await eraseFamily(client, { parent: jobs.ordered, child: jobs.child }, temporaryKey);
      if (erases && isDiscarding(event)) await client.erase(jobs.ordered, event.job);
      return done({ writes: [buildLogWrite(name, event)] });
    },
  });
}

const isDiscarding = ({ job, sequence }: TaskEvent) => job.key === discardedKey && sequence === 1;

function buildLogWrite(logger: LoggerName, { id, job }: TaskEvent) {
  const key = rowKey(logger, job.id);
  return { update: consumerTable, key, append: { events: [id] } };
}

const rowKey = (prefix: string, id: string) => ({ pk: `${prefix}#${id}`, sk: 'row' });
const getJobName = ({ type }: TaskEvent) => type.slice(0, type.indexOf('.'));
const getStatus = ({ type }: TaskEvent) => type.slice(type.indexOf('.') + 1);

/** Compares the consumers' rows with the published events. Returns a description of each violation. */
export function checkConsumers(local: SimulatedEnvironment): readonly string[] {
  return [
    ...checkLatestEvents(local),
    ...checkLogs(local, 'mailer'),
    ...checkLogs(local, 'archiver'),
    ...checkTotals(local),
    ...checkErasureByEvent(local),
  ];
}

/** A job must be erased by its event, unless it was retried after that event. */
function checkErasureByEvent(local: SimulatedEnvironment): string[] {
  const event = readEvents(local, [jobs.ordered]).find(isDiscarding);
  const row = event && local.row('jobs', jobRowKey(event.job.id));
  if (event === undefined || row === undefined) return [];
  const isErased = row['erasedAt'] !== undefined;
  if (isErased === (row['generation'] === event.job.generation)) return [];
  return [
    `an event of generation ${event.job.generation} has ${isErased ? 'erased' : 'not erased'} job ${event.job.id} in generation ${row['generation']}`,
  ];
}

function checkLatestEvents(local: SimulatedEnvironment): string[] {
  const events = readEvents(local, [jobs.task, jobs.ordered]);
  const latestByJob = new Map(events.map(({ job, id }) => [job.id, id]));
  return [...latestByJob].flatMap(([jobId, expected]) => {
    const actual = local.row(consumerTable.name, rowKey('latest', jobId))?.['id'];
    if (actual === expected) return [];
    return [`the snapshot of job ${jobId} shows event ${actual}, but the latest is ${expected}`];
  });
}

/** A consumer must process each event exactly once. */
function checkLogs(local: SimulatedEnvironment, logger: LoggerName): string[] {
  const events = readEvents(local, jobsByLogger[logger]);
  return [...new Set(events.map(({ job }) => job.id))].flatMap((jobId) => {
    const log = (local.row(consumerTable.name, rowKey(logger, jobId))?.['events'] ??
      []) as string[];
    const published = events.filter(({ job }) => job.id === jobId).map(({ id }) => id);
    if (log.toSorted().join() === published.toSorted().join()) return [];
    return [`${logger} processed the events [${log}], but [${published}] were published`];
  });
}

/**
 * A total must count each event exactly once.
 *
 * An erasure allows two deviations. Events that were erased before they could fill a gap are not counted, and events
 * that did fill a gap may have been erased before they were published.
 */
function checkTotals(local: SimulatedEnvironment): string[] {
  const events = readEvents(local, allJobs).filter((event) => getStatus(event) !== 'cancelled');
  const published = new Set(events.map(getPosition));
  const filled = new Set(listGapPositions(local, 'gap-filled'));
  const unpublishedCount = [...filled].filter((position) => !published.has(position)).length;
  const skippedCount = listGapPositions(local, 'gap-resynced').length;

  return events.flatMap((event) => {
    const { groupId } = event.job;
    const status = getStatus(event);
    const groupEvents = events.filter(({ job }) => job.groupId === groupId);
    const expected = groupEvents.filter((other) => getStatus(other) === status).length;
    const total = Number(local.row(consumerTable.name, rowKey('totals', groupId))?.[status] ?? 0);
    if (total >= expected - skippedCount && total <= expected + unpublishedCount) return [];
    return [`the total "${status}" of group ${groupId} is ${total}, but should be ${expected}`];
  });
}

function listGapPositions(local: SimulatedEnvironment, kind: 'gap-filled' | 'gap-resynced') {
  const positions: string[] = [];
  for (const { job, incarnation, firstSequence, lastSequence } of local.telemetry(kind))
    for (let sequence = firstSequence; sequence <= lastSequence; sequence++)
      positions.push(formatPosition(job, incarnation, sequence));
  return positions;
}

/** Returns the published events without duplicates, in the order in which each job committed them. */
function readEvents(
  local: SimulatedEnvironment,
  selection: readonly (typeof jobs)[JobName][],
): readonly TaskEvent[] {
  const events = selection.flatMap((job): readonly TaskEvent[] => local.events(job));
  const eventsById = new Map(events.map((event) => [event.id, event]));
  return [...eventsById.values()].sort((a, b) => (getPosition(a) < getPosition(b) ? -1 : 1));
}

function getPosition({ job, sequence }: TaskEvent): string {
  return formatPosition(job.id, job.incarnation, sequence);
}

/** Identifies an event by a string that sorts in the order of its job. */
function formatPosition(jobId: string, incarnation: string, sequence: number): string {
  return `${jobId} ${incarnation} ${String(sequence).padStart(9, '0')}`;
}
