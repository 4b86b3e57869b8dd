import { assertNever } from '../core/assert-never.ts';
import { permanent } from '../core/failure.ts';
import type { JobId } from '../core/ids.ts';
import { type Json, tryParseJson } from '../core/json.ts';
import { seconds } from '../core/time.ts';
import type { Job } from '../jobs/define-job.ts';
import { createEngine } from '../jobs/early-send.ts';
import { getDefinition } from '../jobs/get-definition.ts';
import { type JobRow, readJobRow } from '../jobs/job-row.ts';
import { type ChangeResult, changeJob, type OperatorAction } from '../jobs/operator-actions.ts';
import { notifyJob, prepareNotification } from '../jobs/steps/notifications.ts';
import type { QueueWorker } from '../local/assemble.ts';
import type { FaultTarget } from '../local/faults.ts';
import { buildRedrivenAttributes } from '../queue/dead-letter.ts';
import type { ConsoleAction, FaultAction } from './requests.ts';
import type { SessionState } from './session-state.ts';

/** A sentence for the user, if the page doesn't show the effect of an action at once. */
type Notice = string | undefined;

/**
 * Adds an action to the history and performs it in the local environment.
 *
 * @throws Failure if its job, queue, message or worker doesn't exist, or if the job's input is invalid
 */
export async function performAction(state: SessionState, action: ConsoleAction): Promise<Notice> {
  state.actions.push({ offset: state.duration, action });
  switch (action.kind) {
    case 'submit':
      return submitJob(state, action.jobName, action.key, action.input);
    case 'send':
      return sendMessage(state, action);
    case 'generate':
      return generateSamples(state, action.target, action.count);
    case 'resubmit':
      return resubmitJob(state, action.jobId);
    case 'cancel':
      return actOnJob(state, action.jobId, { kind: 'cancel', force: false, reason: undefined });
    case 'retry':
      return actOnJob(state, action.jobId, { kind: 'retry', force: false, reason: undefined });
    case 'notify':
      return sendNotification(state, action);
    case 'release':
      requireQueue(state, action.queue);
      await state.local.queue(action.queue).release(action.group);
      return undefined;
    case 'redrive':
      return redriveMessage(requireQueue(state, action.queue), action.messageId);
    case 'fix-bug':
      state.playground.bug?.fix();
      return undefined;
    default:
      return injectFault(state, action);
  }
}

async function submitJob(
  state: SessionState,
  jobName: string,
  key: string,
  input: unknown,
): Promise<Notice> {
  const job = requireJob(state, jobName);
  const { created } = await state.local.jobs.submit(job, { key, input });
  state.markKeyUsed(jobName, key);
  if (created) return undefined;
  return `A job with the key "${key}" already exists, so no new job was created.`;
}

async function sendMessage(
  state: SessionState,
  { queue, group, key, input }: Extract<ConsoleAction, { kind: 'send' }>,
): Promise<undefined> {
  requireQueue(state, queue);
  await state.local.queue(queue).send(input as Json, { group, dedupId: key });
  state.markKeyUsed(queue, key);
}

async function generateSamples(
  state: SessionState,
  target: string,
  count: number,
): Promise<undefined> {
  const sample = state.findSample(target);
  if (sample === undefined) throw permanent('sample-unknown', `there is no sample for "${target}"`);
  for (let index = 0; index < count; index++) {
    const { key, input, group } = state.peekSample(sample);
    if (group === undefined) await submitJob(state, target, key, input);
    else await sendMessage(state, { kind: 'send', queue: target, group, key, input });
  }
}

/** Submits a job again with the same key and input, which shows that submitting is idempotent. */
async function resubmitJob(state: SessionState, jobId: string): Promise<Notice> {
  const job = await requireJobRow(state, jobId);
  return submitJob(state, job.kind, job.jobKey, tryParseJson(job.input ?? 'null') ?? null);
}

async function sendNotification(
  state: SessionState,
  { jobId, name, json }: Extract<ConsoleAction, { kind: 'notify' }>,
): Promise<Notice> {
  const job = await requireJobRow(state, jobId);
  const data = tryParseJson(json);
  if (data === undefined)
    throw permanent('notification-invalid', `the data must be JSON, got ${json.slice(0, 80)}`);
  const definition = getDefinition(requireJob(state, job.kind));
  const id = `console-${state.actions.length}`;
  const notification = await prepareNotification(definition, { name, id, data });
  const { kind } = await notifyJob(createEngine(state.parts.backend), job.id, notification);
  return kind === 'ended' ? changeNotices.finished : undefined;
}

const changeNotices: Readonly<Record<ChangeResult['kind'], string>> = {
  changed: 'The job was updated.',
  requested: 'Cancellation was requested. The job ends when its worker stops.',
  woken: 'The job’s next attempt starts now.',
  already: 'This change was already requested.',
  finished: 'The job has already ended and can’t be changed.',
  missing: 'The job does not exist.',
};

async function actOnJob(state: SessionState, id: string, action: OperatorAction): Promise<Notice> {
  const result = await changeJob(createEngine(state.parts.backend), id as JobId, action);
  return changeNotices[result.kind];
}

function redriveMessage({ queue, deadLetters }: QueueWorker, messageId: string): undefined {
  const message = deadLetters.remove(messageId);
  if (message === undefined)
    throw permanent('dead-letter-missing', `${queue.name} has no dead letter ${messageId}`);
  const { body, group, traceHeader } = message;
  const attributes = buildRedrivenAttributes(body, message.attributes);
  // The message needs a new deduplication id, or SQS would drop it as a duplicate.
  queue.send({ body, group, attributes, traceHeader, dedupId: `redriven-${messageId}` });
}

function injectFault(state: SessionState, action: FaultAction): Notice {
  const { faults } = state.local;
  const { frozenWorkers } = state;
  switch (action.kind) {
    case 'freeze':
      frozenWorkers.set(action.workerId, faults.freeze(targetNextWrite(state, action.workerId)));
      return undefined;
    case 'thaw':
      frozenWorkers.get(action.workerId)?.thaw();
      frozenWorkers.delete(action.workerId);
      return undefined;
    case 'crash':
      faults.crash(targetNextWrite(state, action.workerId));
      return undefined;
    case 'lose-response':
      faults.loseResponse('complete');
      return 'The next job will be completed, but its worker will get no response.';
    case 'lose-event':
      state.eventsToLose += 1;
      return 'The next event will not reach its consumer.';
    case 'deliver-twice':
      requireQueue(state, action.queue);
      faults.deliverTwice(action.queue);
      return `The next message of ${action.queue} will be delivered again after it was processed.`;
    case 'outage':
      faults.outage(action.service, seconds(action.seconds));
      return undefined;
    default:
      return assertNever(action);
  }
}

/** Returns a fault target for the moment just before a worker's next write to DynamoDB. */
function targetNextWrite({ parts }: SessionState, workerId: string): FaultTarget {
  for (const { lambda } of parts.queueWorkers.values()) {
    const sandbox = lambda.sandboxes().find(({ name }) => name === workerId);
    if (sandbox !== undefined)
      return { at: 'commit', when: 'before', functionName: lambda.name, worker: sandbox.worker };
  }
  throw permanent('worker-gone', `the worker "${workerId}" no longer exists`);
}

function requireQueue({ parts }: SessionState, name: string): QueueWorker {
  const queueWorker = parts.queueWorkers.get(name);
  if (queueWorker !== undefined) return queueWorker;
  const names = [...parts.queueWorkers.keys()].join(', ');
  throw permanent('queue-unknown', `no queue is named "${name}". Use one of: ${names}`);
}

function requireJob({ playground }: SessionState, jobName: string): Job {
  const job = playground.settings.jobs?.find(({ name }) => name === jobName);
  if (job !== undefined) return job;
  throw permanent('job-unknown', `no job is named "${jobName}"`);
}

async function requireJobRow({ parts }: SessionState, jobId: string): Promise<JobRow> {
  const job = await readJobRow(parts.store, jobId as JobId);
  if (job !== undefined) return job;
  throw permanent('job-missing', `job ${jobId} does not exist`);
}
