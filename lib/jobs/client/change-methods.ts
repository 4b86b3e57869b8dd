import { type Failure, fatal, settingFailure } from '../../core/failures/failure.ts';
import { checkKeyText } from '../../core/ids.ts';
import { checkNoMoreArguments, checkRequestFields } from '../../core/setting-names.ts';
import { createJobId } from '../../core/stored/job-keys.ts';
import { formatSemaphoreKey } from '../../core/stored/semaphore-keys.ts';
import type { ChangeSettings, JobClient } from '../definition/client-api.ts';
import { listSemaphoreNames } from '../definition/deployed-jobs.ts';
import { getDefinition } from '../definition/job-definition.ts';
import type { Job } from '../job.ts';
import { canRunAgain, type JobRow } from '../row/job-row.ts';
import { adviseOnNewKey } from '../steps/new-key-advice.ts';
import { notifyJob, prepareNotification } from '../steps/waits/notifications.ts';
import { cancelGroup } from './cancel-group.ts';
import { type ClientContext, missingFailure } from './client-context.ts';
import { applyCorrection, prepareCorrection } from './correct-input.ts';
import { eraseFromClient } from './erase.ts';
import { createJobView } from './job-view.ts';
import { type ChangeResult, changeJob } from './operator-actions.ts';

export function createChangeMethods({ backend, permissions, getEngine }: ClientContext) {
  return {
    async notify(job: Job, key: string, request: Parameters<typeof prepareNotification>[1]) {
      const engine = getEngine(job);
      const notification = await prepareNotification(getDefinition(job), request);
      const { kind } = await notifyJob(engine, createJobId(job.name, key), notification);
      if (kind === 'missing') throw missingFailure(job, key);
      if (kind === 'ended') throw endedFailure(job, key, 'it takes no more notifications');
    },
    async cancel(job: Job, key: string, settings: ChangeSettings = {}) {
      checkRequestFields('jobs.cancel', settings, { force: true, reason: true });
      const { force = false, reason } = settings;
      const action = { kind: 'cancel', force, reason } as const;
      const change = await changeJob(getEngine(job), createJobId(job.name, key), action);
      return createJobView(backend, requireCancelled(job, key, change));
    },
    async cancelGroup(job: Job, key: string, settings: Pick<ChangeSettings, 'reason'> = {}) {
      checkRequestFields('jobs.cancelGroup', settings, { reason: true });
      const engine = getEngine(job);
      const name = listSemaphoreNames(job).group;
      if (name === undefined)
        throw settingFailure(`job "${job.name}" has no group. Cancel its jobs with jobs.cancel`);
      checkKeyText(key, 'group-id-invalid', 'the group of a job');
      const group = formatSemaphoreKey('group', name, key);
      return { cancelled: await cancelGroup(engine, permissions, group, settings.reason) };
    },
    async retry(job: Job, key: string, settings: Parameters<JobClient['retry']>[2] = {}) {
      checkRequestFields('jobs.retry', settings, {
        force: true,
        reason: true,
        from: true,
        input: true,
        reuseNotifications: true,
      });
      const { force = false, reason, from, input, reuseNotifications } = settings;
      const retry = { kind: 'retry', force, reason, from, reuseNotifications } as const;
      const engine = getEngine(job);
      const id = createJobId(job.name, key);
      const correction =
        input === undefined
          ? undefined
          : await prepareCorrection(backend, job, id, { input, retry });
      const change = await (correction
        ? applyCorrection({ backend, engine }, correction)
        : changeJob(engine, id, retry));
      return createJobView(backend, requireRetried(job, key, change));
    },
    async erase(job: Job, target: Parameters<JobClient['erase']>[1], ...rest: unknown[]) {
      checkNoMoreArguments('jobs.erase', rest);
      await eraseFromClient(getEngine(job), permissions, job, target);
    },
  };
}

function requireCancelled(job: Job, key: string, { kind, job: row }: ChangeResult): JobRow {
  if (row === undefined) throw missingFailure(job, key);
  if (kind === 'finished') throw endedFailure(job, key, "it can't be cancelled");
  return row;
}

function requireRetried(job: Job, key: string, { kind, job: row }: ChangeResult): JobRow {
  if (row === undefined) throw missingFailure(job, key);
  // `finished` means that the retry was refused because the job has ended. If the job could still run again, it is a
  // cancelled child job, which needs `force`. The consumers of its `cancelled` event may be undoing its steps, for
  // example with a refund, so the error warns of them, and tells the caller to repeat the undone steps.
  if (kind === 'finished' && canRunAgain(row))
    throw fatal(
      'job-ended',
      `job "${job.name}" with the key ${JSON.stringify(key)} was not retried, because it is cancelled. To run it anyway, pass force: true, and set "from" to the first step whose work was undone, if any. A consumer may still be undoing work, so first read node_modules/lanekeeper/docs/guides/repair-failed-jobs.md#retry-a-cancelled-child`,
    );
  if (kind === 'finished')
    throw fatal(
      'job-ended',
      `job "${job.name}" with the key ${JSON.stringify(key)} can't run again, because it ${describeEnd(row)}. To redo its work, submit it under a new key. ${adviseOnNewKey(row)}`,
    );
  if (kind !== 'already' || row.status !== 'running') return row;
  throw fatal(
    'job-running',
    row.cancelRequestedAt === undefined
      ? `job "${job.name}" with the key ${JSON.stringify(key)} is running, so it was not retried. Wait until it has finished, or pass force: true to start a new attempt while the old one may still be running. The new attempt repeats any work that is not in a saved step`
      : `job "${job.name}" with the key ${JSON.stringify(key)} is being cancelled, so it was not retried. Wait until it has stopped. Passing force: true would only mark it as cancelled, while its code may still be running`,
  );
}

function describeEnd({ status, erasedAt, closure, supersededBy }: JobRow): string {
  if (erasedAt !== undefined || closure === 'erase') return 'was erased';
  if (supersededBy) return `was superseded by ${JSON.stringify(supersededBy.key)}`;
  return status === 'cancelled' ? 'was cancelled' : `has ${status}`;
}

function endedFailure({ name }: Job, key: string, consequence: string): Failure {
  return fatal(
    'job-ended',
    `job "${name}" with the key ${JSON.stringify(key)} has finished, so ${consequence}`,
  );
}
