import { DeadLetterQueue } from '../aws/dead-letters.ts';
import { type NameMap, resolveTargets } from '../aws/settings.ts';
import { summarizeJob } from '../console/job-model.ts';
import type { ConsoleSource } from '../console/server.ts';
import { maxMessagesPerLane } from '../console/snapshot.ts';
import type { LaneModel, ReadError } from '../console/view-model.ts';
import { ViewState } from '../console/view-state.ts';
import { isFailure, permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import { environmentVariables, tables, targets } from '../core/resources.ts';
import { isJobRow, type JobRow, parseJobRow } from '../jobs/job-row.ts';
import { findJobRowDefect } from '../jobs/malformed-rows.ts';
import { formatError } from '../operations/format.ts';
import { type AttemptSources, buildAttempts } from './console-attempts.ts';
import { scanDeadLetters } from './dead-letters.ts';
import type { Deployment } from './deployment.ts';
import { scanParkedGroups } from './groups.ts';
import { readJobHistory } from './job-history.ts';
import { scanRows } from './scan.ts';
import { readSchedules } from './schedules.ts';

/**
 * Shows a deployment in the console, read-only. It reads once at the start, and again when the page requests it.
 *
 * @param limit - how many jobs and parked groups to read at most
 */
export async function createDeploymentSource(
  deployment: Deployment,
  name: string,
  limit: number,
): Promise<ConsoleSource> {
  const view = await readView(deployment, name, limit);
  for (const { subject, reason } of view.get('environment', '')?.readErrors ?? [])
    deployment.log(`could not read ${subject}: ${reason}`);
  return {
    view,
    async handle(request): Promise<undefined> {
      if (request.kind === 'refresh') view.replaceWith(await readView(deployment, name, limit));
      else if (request.kind === 'load-job')
        addJob(view, await readJobHistory(deployment.backend, request.jobId as JobId));
      else
        throw permanent(
          'read-only',
          `the console of a deployment is read-only, so "${request.kind}" is not available. Use the commands in "lanekeeper --help"`,
        );
    },
  };
}

/** If one part can't be read, its tabs show the error, and the other parts are still read. */
const deploymentParts = [
  { subject: 'jobs', tabs: ['queues', 'jobs', 'events'], load: loadJobs },
  { subject: 'schedules', tabs: ['jobs'], load: loadSchedules },
  { subject: 'parked groups', tabs: ['failed-messages'], load: loadParkedGroups },
  { subject: 'dead letters', tabs: ['failed-messages'], load: loadDeadLetters },
] as const;

async function readView(deployment: Deployment, name: string, limit: number): Promise<ViewState> {
  const view = new ViewState();
  view.put('clock', '', { now: deployment.backend.clock.now(), speed: 0 });
  // Log lines, such as the cost of a scan, go to the page's footer instead of the terminal.
  const notes: string[] = [];
  const log = (line: string) => notes.push(line);
  const readErrors: ReadError[] = [];
  for (const { subject, tabs, load } of deploymentParts) {
    try {
      await load(view, { ...deployment, log }, limit);
    } catch (error) {
      readErrors.push({ subject, reason: formatError(error), tabs });
    }
  }
  view.put('environment', '', { kind: 'deployed', name, notes, readErrors });
  return view;
}

async function loadJobs(view: ViewState, deployment: Deployment, limit: number): Promise<void> {
  const jobs = await scanJobs(deployment, limit);
  const oldestFirst = jobs.toSorted((a, b) => a.submittedAt - b.submittedAt);
  const { env } = deployment;
  const queueNames = mapTargetsToQueues(
    env[environmentVariables.targets] ? resolveTargets({}, env) : {},
  );
  for (const job of oldestFirst) {
    // `load-job` adds the uploads and the refused writes when the user opens the job.
    addJob(view, { job, refusedWrites: [], candidates: [] });
    if (job.status === 'queued' || job.status === 'running') addToLane(view, job, queueNames);
  }
}

/** The console shows jobs of all kinds together, which no index lists. */
function scanJobs(deployment: Deployment, limit: number): Promise<readonly JobRow[]> {
  return scanRows(deployment, { table: tables.jobs, prefix: 'job#' }, limit, (row) => {
    const job = isJobRow(row) ? parseJobRow(row) : undefined;
    const defect = job && findJobRowDefect(row);
    if (defect === undefined) return job;
    deployment.log(`the row ${row['pk']} is malformed: ${defect}. It is not listed`);
    return undefined;
  });
}

function addJob(view: ViewState, history: AttemptSources): void {
  const { job } = history;
  for (const { id, type, sequence, time } of job.events) {
    const state = sequence <= job.published ? 'published' : 'pending';
    view.put('event', id, { jobId: job.id, type, sequence, time, state });
  }
  view.put('job', job.id, { ...summarizeJob(job), attempts: buildAttempts(history) });
}

/** Jobs that share a queue have the same address. The queue is named after the first target that has it. */
function mapTargetsToQueues(addresses: NameMap): ReadonlyMap<string, string> {
  const names = Object.keys(addresses).filter((name) => name.startsWith(targets.commands('')));
  return new Map(
    names.map((name) => [
      name,
      names.find((first) => addresses[first] === addresses[name]) ?? name,
    ]),
  );
}

/** SQS can't list its messages, so a lane shows one command for each job that is queued or running. */
function addToLane(view: ViewState, job: JobRow, queueNames: ReadonlyMap<string, string>): void {
  const target = targets.commands(job.kind);
  const queue = `${queueNames.get(target) ?? target}.fifo`;
  const laneId = `${queue} ${job.groupId}`;
  const lane = view.get('lane', laneId) ?? createLane(queue, 'commands', job.groupId);
  const generation = job.status === 'running' ? job.generation : undefined;
  const message = { id: job.id, label: job.jobKey, receiveCount: job.generation, generation };
  const firstMessages = [...lane.firstMessages, message].slice(0, maxMessagesPerLane);
  view.put('lane', laneId, { ...lane, firstMessages, messageCount: lane.messageCount + 1 });
}

function createLane(queue: string, queueKind: LaneModel['queueKind'], group: string): LaneModel {
  return {
    queue,
    queueKind,
    group,
    messageCount: 0,
    firstMessages: [],
    doneCount: 0,
    recentlyDone: [],
  };
}

async function loadSchedules(view: ViewState, deployment: Deployment): Promise<void> {
  for (const schedule of await readSchedules(deployment))
    view.put('schedule', schedule.id, schedule);
}

async function loadParkedGroups(view: ViewState, deployment: Deployment, limit: number) {
  for (const group of await scanParkedGroups(deployment, limit)) {
    const { queue, groupId, parkedCount, parkedAt, code, reason } = group;
    const parked = { parkedAt, code, reason, messageCount: parkedCount, firstMessages: [] };
    view.put('lane', `${queue} ${groupId}`, { ...createLane(queue, 'messages', groupId), parked });
  }
}

/** Loads the first ten dead letters of each job queue. */
async function loadDeadLetters(view: ViewState, deployment: Deployment): Promise<void> {
  const now = deployment.backend.clock.now();
  for (const name of new Set(mapTargetsToQueues(resolveTargets({}, deployment.env)).values())) {
    try {
      const queue = await DeadLetterQueue.forSourceQueue(name, deployment.env);
      const limitNotice = `showing only the first 10 dead letters of ${name}`;
      const scan = { deployment, queue, now, limit: 10, limitNotice, matches: () => true };
      for (const { id, groupId: group, failedAt, code, reason } of await scanDeadLetters(scan))
        view.put('deadLetter', id, { queue: name, group, label: id, failedAt, code, reason });
    } catch (error) {
      if (!isFailure(error) || error.code !== 'no-dead-letters') throw error;
      deployment.log(`the queue ${name} has no dead-letter queue`);
    }
  }
}
