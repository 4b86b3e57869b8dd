/*
 * Explains to an operator why a group of jobs isn't moving. A group runs one job at a time, and the job whose turn it
 * is *holds* the group's lock. Similarly, a running job holds one of the *slots* of its concurrency limit.
 *
 * The explanation is a chain of *causes*. The first cause says how many jobs wait behind the lock's holder, the second
 * says what the holder is doing or waiting for, and each further cause describes the job that the previous job waits
 * for. A cause has *offers*, which are actions such as retry or cancel that the console shows as buttons.
 */

import type { Store } from '../../../core/ports/store.ts';
import { isGroupSemaphore } from '../../../core/stored/semaphore-keys.ts';
import { hasEnded, type JobRow } from '../../../jobs/row/job-row.ts';
import { describeAwaitedEvent, findAwaitedEvent } from '../events.ts';
import { formatCount, formatError, formatKey, pickVerb } from '../format.ts';
import { findCancelOffer, listOffersToContinue } from '../jobs/actions/offers.ts';
import { adviseOnRepair } from '../jobs/advice.ts';
import { findOpenChild } from '../jobs/children.ts';
import { explainRefusedRetry, getShownReason, omitRetries } from '../jobs/closure.ts';
import { namePause, needsWorker, readPausedQueues } from '../jobs/pauses.ts';
import { describeSavedSteps, nameJob } from '../jobs/phrases.ts';
import { requireJob } from '../jobs/rows.ts';
import { readHolders, type SemaphoreFront } from '../jobs/semaphore-front.ts';
import { blocksGroup, describeOutage, describeRemoval, describeState } from '../jobs/state.ts';
import type { Cause } from '../jobs/views.ts';
import type { JobSource, Source } from '../source.ts';
import { code, joinSentences, linkJob, say, type Text, time } from '../text.ts';
import { findGroupLockTime } from './job-groups.ts';

/** The job that another job waits for: one of its children, or the holder of the lock or slot that it needs. */
interface JobAhead {
  /** A sentence that names the job ahead, or says why we couldn't read it. */
  readonly sentence: Text;
  readonly job?: JobRow | undefined;
}

/** The most jobs that a chain of causes follows, including the holder of the group's lock. */
const maxDepth = 3;

/**
 * Builds the chain of causes for a group, given its lock's holder and its first waiting jobs.
 *
 * @param pausedQueue - the name of the queue of the job that would run next, if that queue is paused
 */
export async function readCauses(
  source: Source,
  { holders, waiting }: SemaphoreFront,
  pausedQueue: string | undefined,
): Promise<readonly Cause[]> {
  const [holder] = holders.jobs;
  const hasWaitingJobs = waiting.value.length > 0;
  const jobsWait = `${formatCount(waiting, 'job')} ${pickVerb(waiting, 'waits', 'wait')}`;
  // A finished job keeps its group's lock until the event that announces its end has been published. So if publishing
  // fails, the whole group waits.
  const holderWithLateEvent = holders.jobs.find(findAwaitedEvent);
  if (holderWithLateEvent !== undefined) return [describeLateEvent(source, holderWithLateEvent)];
  const pause =
    pausedQueue === undefined
      ? undefined
      : say`${namePause(pausedQueue)}, so the next job won't start until you resume it.`;
  if (holder?.groupLock === undefined) return [describeIdle(hasWaitingJobs && jobsWait, pause)];

  const saved = describeSavedSteps(holder);
  const cancel = findCancelOffer(holder, formatKey(holder));
  const first: Cause = {
    kind: 'backlog',
    title: hasWaitingJobs
      ? say`${jobsWait} behind ${nameJob(holder)}`
      : say`No job waits behind ${nameJob(holder)}`,
    detail: joinSentences(
      say`The job ${linkJob(holder)} has been the first of its group since ${time(findGroupLockTime(holder))}.`,
      saved && say`${saved}.`,
      !blocksGroup(holder) &&
        hasWaitingJobs &&
        // If the pause holds up the holder itself, the next cause says so.
        ((holder.status === 'running' && pause) ||
          say`If you do nothing, the next job starts when it has finished.`),
    ),
    offers: cancel ? [cancel] : [],
  };
  return [first, ...(await followWaits(source, holder, 1))];
}

/** Describes a group whose lock is free. `jobsWait` is a phrase such as "3 jobs wait", or false if no job waits. */
function describeIdle(jobsWait: string | false, pause: Text | undefined): Cause {
  const title = say`${jobsWait || 'This group has no unfinished job'}`;
  const detail = jobsWait
    ? say`None of them has started yet. If you do nothing, the first one starts within a few minutes.`
    : say`Its next job will not wait behind another.`;
  return { kind: 'backlog', title, detail: pause ?? detail, offers: [] };
}

/** Returns the cause for `job`, followed by the causes for the jobs that it waits for. The holder has `depth` 1. */
async function followWaits(source: Source, job: JobRow, depth: number): Promise<readonly Cause[]> {
  const ahead = await findJobAhead(source, job).catch(
    (error): JobAhead => ({
      sentence: say`Could not read what it waits for: ${formatError(error)}.`,
    }),
  );
  // The holder gets no cancel button here, because the chain's first cause already has that button.
  const cancel = depth > 1 ? findCancelOffer(job, formatKey(job)) : undefined;
  const refusal = await explainRefusedRetry(source.backend.store, job);
  const toContinue = omitRetries(listOffersToContinue(source, job), refusal !== undefined);
  const cause = {
    ...(await describeCause(source, job, ahead, refusal)),
    offers: [...toContinue, ...(cancel ? [cancel] : [])],
  };
  if (depth === maxDepth) return [cause];
  if (job.reason === 'group' && ahead?.job && findAwaitedEvent(ahead.job))
    return [cause, describeLateEvent(source, ahead.job)];
  // The chain stops at a job that has ended, because that job is about to release its lock or slot. The exception is a
  // failed job that blocks its group, which keeps the lock until an operator acts.
  if (!ahead?.job || (hasEnded(ahead.job) && !blocksGroup(ahead.job))) return [cause];
  return [cause, ...(await followWaits(source, ahead.job, depth + 1))];
}

async function describeCause(
  source: Source,
  job: JobRow,
  ahead: JobAhead | undefined,
  refusedRetry: Text | undefined,
): Promise<Omit<Cause, 'offers'>> {
  // `predicate` is a phrase such as "waits for a retry", and `outlook` says what happens if nobody acts.
  const { predicate, outlook } = describeState(job, source.backend.clock.now());
  const queue = (await readPausedQueues(source, [job].filter(needsWorker))).get(job.name);
  const pause =
    queue === undefined
      ? undefined
      : say`${namePause(queue)}, so the job won't run until you resume that queue with ${code('queues resume')}.`;
  const kindIfNotWaiting =
    job.status === 'queued' || job.status === 'running' ? job.status : 'failed';
  return {
    kind: getShownReason(job) ?? kindIfNotWaiting,
    title: say`${nameJob(job)} ${predicate}`,
    detail: joinSentences(
      ahead?.sentence,
      // The outlook would be wrong if the job was removed from the config, or if its queue is paused.
      describeRemoval(source, job) ?? pause ?? outlook,
      describeOutage(source, job),
      ...(refusedRetry ? [refusedRetry] : adviseOnRepair(job)),
    ),
  };
}

async function findJobAhead(
  { backend: { store } }: JobSource,
  job: JobRow,
): Promise<JobAhead | undefined> {
  if (job.reason === 'children') {
    const id = await findOpenChild(store, job);
    const child = id && (await requireJob(store, id));
    return child && { sentence: say`The first unfinished child is ${nameJob(child)}.`, job: child };
  }
  // A job has a `waiterKey` only while it is in the waiting list of a group or a limit.
  return job.waiterKey && findHolderAhead(store, job, job.waiterKey.pk);
}

async function findHolderAhead(
  store: Store,
  job: JobRow,
  semaphoreKey: string,
): Promise<JobAhead | undefined> {
  // This returns the ids of all holders, and the rows of the first three.
  const { ids, jobs } = await readHolders(store, semaphoreKey, 3);
  // Under a rate, a job can wait although slots are free. It then waits for the first holder, which starts next.
  if (job.reason === 'limit' && job.limit?.interval && ids.length < job.limit.concurrency)
    return jobs[0] && { sentence: say`It waits behind ${nameJob(jobs[0])}.`, job: jobs[0] };
  // Of those three, we show the holder that has been unchanged for longest, because it is the most likely to be stuck.
  // But a holder that was asked to cancel takes priority. Otherwise this could happen:
  // 1. An operator clicks the button that cancels holder A, which counts as a change to A.
  // 2. The page refreshes, and now shows holder B in the same place.
  // 3. The operator clicks the button again, and cancels B by mistake.
  const holder =
    jobs.find(({ cancelRequestedAt }) => cancelRequestedAt !== undefined) ??
    jobs.toSorted((a, b) => a.changedAt - b.changedAt)[0];
  if (holder === undefined) return undefined;
  if (isGroupSemaphore(semaphoreKey))
    return { sentence: say`It waits behind ${nameJob(holder)}.`, job: holder };
  const sentence =
    ids.length === 1
      ? say`The slot is taken by ${nameJob(holder)}.`
      : say`${formatCount(ids.length, 'slot')} are taken, one of them by ${nameJob(holder)}.`;
  return { sentence, job: holder };
}

function describeLateEvent(source: JobSource, job: JobRow): Cause {
  const title = say`The event of ${nameJob(job)} is not published yet`;
  return { kind: 'event', title, detail: describeAwaitedEvent(source, job) ?? [], offers: [] };
}
