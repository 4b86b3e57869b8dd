/*
 * Decides which buttons the web console shows for a job, such as "Retry" or "Cancel". An `Offer` describes one button.
 * Each offer includes the job's state as the operator saw it, so that a click is refused if the job has changed since.
 *
 * `source` is the deployment or the local dev server, and its `catalog` lists the jobs that the user's config defines.
 */

import { tenantJobName } from '../../../../core/stored/names.ts';
import type { Instant } from '../../../../core/time.ts';
import { canCancel } from '../../../../jobs/client/decide-cancel.ts';
import {
  awaitsOperator,
  canRunAgain,
  getStatus,
  hasEnded,
  type JobRow,
} from '../../../../jobs/row/job-row.ts';
import { listRecords } from '../../../../jobs/row/records.ts';
import {
  listSavedCalls,
  nameCalls,
  nameStepsWithChildren,
} from '../../../../jobs/steps/forget-steps.ts';
import { isRemoved } from '../../catalog.ts';
import type { JobSource } from '../../source.ts';
import { isPausedAction } from '../closure.ts';
import { findRow, isOutdated, type KeyState } from '../debounce.ts';
import type { Offer, SeenJob } from './requests.ts';
import { canSkip } from './skip-wait.ts';

export const toSeenJob = (job: JobRow): SeenJob => ({
  id: job.id,
  generation: job.generation,
  status: getStatus(job),
});

/** Lists the actions that a job's page offers, the most useful one first. */
export function listOffers(source: JobSource, job: JobRow, keyState?: KeyState): readonly Offer[] {
  const seen = toSeenJob(job);
  const toContinue = listOffersToContinue(source, job, keyState);
  const names = source.catalog.jobs.find(({ name }) => name === job.name)?.notifications ?? [];
  // `awaitsOperator` means that the job has failed unexpectedly, so an operator may still retry it.
  const mayStillRun = !hasEnded(job) || awaitsOperator(job);
  // If the job is waiting for a notification (`waitsFor`), `listOffersToContinue` is responsible for this button.
  const canNotify = names.length > 0 && mayStillRun && job.waitsFor === undefined;
  const offers = [...toContinue];
  const cancel = findCancelOffer(job);
  if (cancel !== undefined) offers.push(cancel);
  if (canNotify) offers.push({ kind: 'notify', label: 'Send notification', job: seen, names });
  if (job.status === 'running' && job.cancelRequestedAt === undefined)
    offers.push({ kind: 'retry', label: 'Force a retry', job: seen, force: true });
  if (waitsForGroupAndStart(job, source.backend.clock.now()))
    offers.push({ kind: 'retry', label: 'Start at its turn', job: seen, force: false });
  const version = findRow(keyState)?.version;
  if (version !== undefined)
    offers.push({ kind: 'reset-version', label: 'Reset the version', job: seen, version });
  return offers;
}

/** A retry ends such a job's wait for its start time, but it still waits for the earlier jobs of its group. */
const waitsForGroupAndStart = ({ reason, startAt }: JobRow, now: Instant): boolean =>
  reason === 'group' && (startAt ?? now) > now;

/** Lists only the actions that get a failed or waiting job moving again. */
export function listOffersToContinue(
  { kind, catalog }: JobSource,
  job: JobRow,
  keyState?: KeyState,
): readonly Offer[] {
  // A job that was removed from the config has no code left to run.
  if (isRemoved(catalog, job.name)) return [];
  if (isOutdated(job, keyState)) return [];
  const seen = toSeenJob(job);
  const retry = (label: string): Offer => ({ kind: 'retry', label, job: seen, force: false });
  if (canRunAgain(job)) return listOffersToRunAgain(job);
  // `reason` says what a waiting job is waiting for, such as its next attempt (`retry`) or a point in time (`time`).
  if (job.reason === 'retry') return [retry(nameEarlyRetry(job))];
  // A job with generation 0 has never run, so it isn't sleeping, but waiting for its `startAt` or its quiet time.
  const waitsForStartTime = job.reason === 'time' && job.generation === 0;
  if (waitsForStartTime) return [retry('Start now')];

  const offers: Offer[] = [];
  if (job.waitsFor !== undefined) {
    const declared = catalog.jobs.find(({ name }) => name === job.name)?.notifications ?? [];
    const names = [...new Set([...job.waitsFor, ...declared])];
    offers.push({ kind: 'notify', label: 'Send notification', job: seen, names });
  }
  // Only the dev server lets an operator skip a wait.
  if (kind !== 'deployment' && canSkip(job))
    offers.push({ kind: 'skip', label: 'Skip the wait', job: seen });
  return offers;
}

const nameEarlyRetry = (job: JobRow): string => (isPausedAction(job) ? 'Check now' : 'Retry now');

/**
 * Lists the ways to run a failed job, or a cancelled child job, again. A plain retry keeps all the job's saved steps,
 * whereas a retry from a step repeats that step and the later ones. The buttons set `force` in two cases:
 * - Any retry of a cancelled job. It is refused without `force`, so that the job isn't revived by mistake.
 * - A plain retry of a job with `replaysFailure`. It is refused without `force`, because the job has saved a step's
 *   error or a wait's timeout. The job would get that saved result again, and fail in the same way.
 */
function listOffersToRunAgain(job: JobRow): readonly Offer[] {
  const seen = toSeenJob(job);
  const stepsAndWaits = listSavedCalls(job);
  const choice = {
    steps: nameCalls(stepsAndWaits),
    hasStartedJobs: nameStepsWithChildren(job, stepsAndWaits).length > 0,
  };
  const isCancelled = job.status === 'cancelled';
  const needsForce = isCancelled || job.replaysFailure === true;
  const label = needsForce ? 'Force a retry' : 'Retry';
  const retries: Offer[] = [{ kind: 'retry', label, job: seen, force: needsForce }];
  if (stepsAndWaits.length > 0) {
    const retryFromStep: Offer = {
      kind: 'retry-from',
      label: 'Retry from a step',
      job: seen,
      ...choice,
      force: isCancelled,
    };
    // If the plain retry has to be forced, we suggest the retry from a step first.
    if (needsForce) retries.unshift(retryFromStep);
    else retries.push(retryFromStep);
  }
  // A corrected input could turn a tenant's closing into an erasure, without the warnings of `tenants erase`.
  if (job.name === tenantJobName) return retries;
  const isNotified = listRecords(job, 'notification').length > 0;
  return [
    ...retries,
    {
      kind: 'correct',
      label: 'Correct the input',
      job: seen,
      force: isCancelled,
      isNotified,
      ...choice,
    },
  ];
}

/**
 * Returns the button that cancels the job, if the job can still be cancelled.
 *
 * @param name - how the button names the job, on a page that shows several jobs
 */
export function findCancelOffer(job: JobRow, name?: string): Offer | undefined {
  if (!canCancel(job)) return undefined;
  // A running job is first only asked to stop. If it has been asked already, the button cancels it by force.
  const force = job.status === 'running' && job.cancelRequestedAt !== undefined;
  const label = ['Cancel', name, force && 'by force'].filter(Boolean).join(' ');
  return { kind: 'cancel', job: toSeenJob(job), force, label };
}
