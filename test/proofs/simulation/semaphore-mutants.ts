import type { Mutants } from './mutants.ts';

const semaphore = 'lib/jobs/semaphores/semaphore.ts';
const reconcileJob = 'lib/jobs/outbox/reconcile-job.ts';
const transitions = 'lib/jobs/transitions.ts';

/** Deliberate bugs in groups, limits and children. */
export const semaphoreMutants: Mutants = {
  // The group lock goes to the job that joined last.
  'last-waiter-goes-first': [
    {
      file: semaphore,
      find: 'const eligibleJobs = waiters',
      replace: 'const eligibleJobs = waiters.toReversed()',
    },
  ],

  // A new job takes a free group lock although others are waiting for it.
  'shortcut-ignores-waiters': [
    { file: 'lib/jobs/semaphores/join-semaphore.ts', find: 'waiters.length > 0 || ', replace: '' },
  ],

  // Of the jobs of one transaction, the one that is visible first gets the group lock.
  'earlier-waiters-unchecked': [
    {
      file: 'lib/jobs/semaphores/assign-slots.ts',
      find: ', ...orderChecks',
      replace: '',
    },
  ],

  // A worker passes the group lock on before its job's event is published.
  'group-lock-passed-before-event': [
    { file: 'lib/jobs/handler/hand-over.ts', find: 'gaveUpGroupLock ? ', replace: 'false ? ' },
  ],

  // The relay and the timer pass the group lock on although the topic has not accepted the job's event.
  'group-lock-passed-after-failed-send': [
    { file: reconcileJob, find: 'failure === undefined ? undefined', replace: 'true ? undefined' },
  ],

  // The group lock is kept for an event that was not accepted, but the write that marks the job as reconciled forgets
  // that the lock has to be passed on later.
  'reconciled-update-forgets-group-lock': [
    {
      file: reconcileJob,
      find: 'const slotsToRelease = findPostponedReleases(job, publishResult);',
      replace: 'const slotsToRelease = undefined;',
    },
  ],

  // A group with `onFailure: 'block'` goes on after a failure.
  'failure-never-blocks': [
    { file: transitions, find: "job.onFailure === 'block'", replace: 'false' },
  ],

  // A limit lets one job too many run.
  'limit-has-extra-slot': [
    { file: semaphore, find: 'limit?.concurrency ?? 1', replace: '(limit?.concurrency ?? 0) + 1' },
  ],

  // A worker claims a job under a rate at once.
  'rate-takes-no-start-time': [
    {
      file: 'lib/jobs/handler/prepare-claim.ts',
      find: 'await awaitStartTime(engine, job, context)',
      replace: "'claim'",
    },
  ],

  // A worker takes a start time, but doesn't wait for it.
  'start-time-not-awaited': [
    {
      file: 'lib/jobs/handler/keep-rate.ts',
      find: 'await clock.sleep(elapsed(clock.now(), start.time));',
      replace: '',
    },
  ],

  // Every worker gets the present as its start time.
  'counter-ignores-interval': [
    { file: 'lib/jobs/semaphores/counter.ts', find: 'when: isFreeBy(now),', replace: 'when: [],' },
  ],

  // The next job of a rate has to wait until this one has ended.
  'start-never-recorded': [
    {
      file: 'lib/jobs/handler/job-handler.ts',
      find: 'makeRoomUnderRate(engine, job, context),',
      replace: '',
    },
  ],

  // A job keeps its slot during a retry delay.
  'retry-keeps-slot': [
    { file: transitions, find: "{ wakeAt }), ...giveUp(job, ['slot'])", replace: '{ wakeAt })' },
  ],

  // A parent goes on when one child of each child batch has ended.
  'parent-woken-by-first-child': [
    { file: 'lib/jobs/row/child-batches.ts', find: 'children.every(', replace: 'children.some(' },
  ],

  // The children of a cancelled job keep running.
  'cancel-skips-children': [
    {
      file: 'lib/jobs/children/cancel-children.ts',
      find: "parent.status !== 'cancelled'",
      replace: 'true',
    },
  ],
};
