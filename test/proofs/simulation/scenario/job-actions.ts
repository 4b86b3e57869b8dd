import { assertNever } from '../../../../lib/core/assert-never.ts';
import type { JobId } from '../../../../lib/core/ids.ts';
import { commitWithRetry } from '../../../../lib/core/ports/commit.ts';
import type { StoreWrite } from '../../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../../lib/core/stored/job-keys.ts';
import { getIncarnationPrefix } from '../../../../lib/core/stored/s3-keys.ts';
import { addDuration } from '../../../../lib/core/time.ts';
import { hours, type Job, minutes } from '../../../../lib/index.ts';
import { getDefinition } from '../../../../lib/jobs/definition/job-definition.ts';
import { createEngine } from '../../../../lib/jobs/engine/create-engine.ts';
import { claimJob } from '../../../../lib/jobs/handler/claim.ts';
import { eraseJob } from '../../../../lib/jobs/maintenance/erase.ts';
import { endCrashedAttempt } from '../../../../lib/jobs/outbox/crash.ts';
import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findRecord } from '../../../../lib/jobs/row/records.ts';
import { notifyJob, prepareNotification } from '../../../../lib/jobs/steps/waits/notifications.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import type { JobAction } from './actions.ts';
import { eraseFamily } from './erasing.ts';
import { checkChosenFiles, type TaskData } from './file-jobs.ts';
import { jobs } from './jobs.ts';

export async function performJobAction(
  local: SimulatedEnvironment,
  action: JobAction,
): Promise<unknown> {
  const { key } = action;
  const job: Job = jobs[action.job];
  const id = createJobId(action.job, key);
  switch (action.kind) {
    case 'notify':
      return notify(local, action);
    case 'cancel':
      return local.jobs.cancel(job, key, { force: action.force });
    case 'retry':
      return local.jobs.retry(job, key);
    case 'retry-from':
      return local.jobs.retry(job, key, { from: action.from });
    case 'force-retry':
      return local.jobs.retry(job, key, { force: true });
    case 'erase':
      return eraseJob(local.backend, id, { reason: 'a user requested it' });
    case 'erase-from-code':
      return eraseFamily(local.jobs, { parent: job, child: jobs.child }, key);
    case 'read':
      return readResult(local, job, key);
    case 'claim':
      return claimAndAbandon(local, id);
    case 'expire':
      return deleteIfExpired(local, id);
    default:
      return assertNever(action);
  }
}

/** Sends data that no other sender has. Throws unless the job has saved it exactly if it was accepted. */
async function notify(
  local: SimulatedEnvironment,
  { job, key, name, id }: Extract<JobAction, { kind: 'notify' }>,
): Promise<void> {
  // Eight comments fill a job.
  const data = local.backend.random.ulid().padEnd(name === 'comment' ? 3_900 : 0);
  // The client doesn't say whether a notification was new.
  const notification = await prepareNotification(getDefinition(jobs[job]), { name, id, data });
  const { kind } = await notifyJob(
    createEngine(local.backend),
    createJobId(job, key),
    notification,
  );
  const row = readJobRow(local, createJobId(job, key));
  if (row === undefined || row.erasedAt !== undefined) return;
  const isSaved = findRecord(row, 'notification', id)?.json === JSON.stringify(data);
  if (isSaved !== (kind === 'accepted'))
    throw new Error(
      `notification ${id} for ${job} ${key} was ${isSaved ? 'saved' : 'not saved'}, but its result is "${kind}"`,
    );
}

/** Reads a job and its result. Throws if the result is ready but incomplete. */
async function readResult(local: SimulatedEnvironment, job: Job, key: string): Promise<void> {
  const view = await local.jobs.get(job, key);
  if (view?.status !== 'succeeded') return;
  const [violation] = checkChosenFiles(`${job.name} ${key}`, view.files, view.output as TaskData);
  if (violation !== undefined) throw new Error(violation);
  for (const file of view.file ? [view.file] : Object.values(view.files)) {
    let size = 0;
    for await (const chunk of file.open()) size += chunk.byteLength;
    if (size !== file.size)
      throw new Error(`the result of ${job.name} ${key} has ${size} of ${file.size} bytes`);
  }
}

/** Acts as a worker that tries to claim a job and then never runs it. If it finds an expired lease, it writes the crash. */
async function claimAndAbandon(local: SimulatedEnvironment, id: JobId): Promise<void> {
  const { backend, clock } = local;
  const job = readJobRow(local, id);
  if (job === undefined) return;
  const now = clock.now();
  const request = {
    id,
    incarnation: job.incarnation,
    attemptId: backend.random.ulid(),
    now,
    leaseUntil: addDuration(now, minutes(1)),
    version: job.queuedVersion ?? 0,
    generation: 0,
    worker: undefined,
    codeVersion: 1,
  };
  const claim = await claimJob(backend, request, { isOpen: () => true });
  if (claim.kind === 'crashed') await endCrashedAttempt(createEngine(backend), claim.job);
}

/** Deletes a job that ended a day ago by hand, with its objects. Its key can then be used again. */
async function deleteIfExpired(local: SimulatedEnvironment, id: JobId): Promise<void> {
  const { backend, clock } = local;
  const job = readJobRow(local, id);
  if (job === undefined || !hasEnded(job)) return;
  // Until then, its group, its limit or its consumers still need it.
  if (job.dueKey !== undefined && !/^(clean|expire)#/.test(job.dueKey)) return;
  if (addDuration(job.changedAt, hours(24)) > clock.now()) return;
  const deletion: StoreWrite = { kind: 'delete', table: 'jobs', key: jobRowKey(id), when: [] };
  await commitWithRetry(backend, [deletion]);
  for await (const key of backend.bucket.list(getIncarnationPrefix(job)))
    await backend.bucket.delete(key);
}

function readJobRow(local: SimulatedEnvironment, id: JobId): JobRow | undefined {
  return local.row('jobs', jobRowKey(id)) as JobRow | undefined;
}
