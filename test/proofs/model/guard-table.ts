import type { scopes } from './scopes.ts';

/**
 * One guard of one write, the invariant that is violated without it, and a scope that shows this.
 *
 * If the guard `coveredBy` has the same effect there, the violation needs both removed. An entry without an invariant
 * is covered by several guards, or its case is in no scope. test/jobs/conditions.test.ts tests each guard by itself.
 */
export type GuardEntry = [
  write: string,
  guard: string,
  invariant?: string,
  scope?: keyof typeof scopes,
  coveredBy?: string,
];

// The first words of invariants in row-table.ts, write-rules.ts and the rules of lib/local/simulation.
const sameIncarnation = 'a write never changes another incarnation';
const lease = 'a crash waits for the end of the lease';
const appendOnly = 'events are only ever added';
const cancelIsObeyed = 'a cancel request';
const onlyOwner = 'only the current attempt writes';
const finalStatus = 'an ended job stays';
const countersRise = 'generation and version never fall';
const crashDecides = 'a crash cancels its job';
const leaseGrows = 'a lease is never shortened';
const staysDue = 'a job is due';
const newestJobMessage = 'only the newest job message';
const noMissedNotification = 'a job never waits for a notification';
const versionChanges = 'the version changes exactly';

/** These protect schedules, semaphores, counters, child batches, debounce rows, tenants and the timer's postponement, which the model doesn't have. */
export const guardsOutsideModel = [
  'schedule-position',
  'schedule-unchanged',
  'schedule-owner',
  'slot-free',
  'slot-holder',
  'slot-released',
  'earlier-waiter',
  'waiter-exists',
  'counter-behind',
  'counter-exists',
  'waits-for-slot',
  'child-batch-count',
  'child-batch-exists',
  'first-outcome',
  'still-due',
  'not-noted-again',
  'newest-job',
  'not-overtaken',
  'no-tenant',
] as const;

/** Every guard of every write of the model. */
export const guardTable: readonly GuardEntry[] = [
  ['a submission', 'absent', countersRise, 'erasures'],

  ['a claim', 'incarnation', sameIncarnation, 'resubmits'],
  ['a claim', 'queued-version', newestJobMessage, 'erasures'],
  ['a claim', 'status', finalStatus, 'resubmits'],
  ['a claim', 'schema'],
  ['a claim', 'code-version', 'older code never', 'deployments'],

  ['a crash', 'incarnation', sameIncarnation, 'incarnations'],
  ['a crash', 'version', crashDecides, 'operators'],
  ['a crash', 'lease', lease, 'renewals'],
  ['a crash', 'crashes'],
  ['a crash', 'schema'],

  ['a crash that leaves its job failed', 'incarnation'],
  ['a crash that leaves its job failed', 'version', crashDecides, 'lastCrash'],
  ['a crash that leaves its job failed', 'lease', lease, 'lastCrash'],
  ['a crash that leaves its job failed', 'crashes', crashDecides, 'lastCrash'],
  ['a crash that leaves its job failed', 'schema'],

  ['a crash that leaves its job cancelled', 'incarnation'],
  ['a crash that leaves its job cancelled', 'version', finalStatus, 'operators'],
  ['a crash that leaves its job cancelled', 'lease', lease, 'renewals'],
  ['a crash that leaves its job cancelled', 'crashes'],
  ['a crash that leaves its job cancelled', 'schema'],

  ['a completion', 'incarnation', sameIncarnation, 'resubmits'],
  ['a completion', 'generation', onlyOwner, 'erasures', 'version'],
  ['a completion', 'status', finalStatus, 'operators', 'version'],
  ['a completion', 'version', appendOnly, 'resubmits'],

  ['a failure', 'incarnation', sameIncarnation, 'resubmits'],
  ['a failure', 'generation', onlyOwner, 'erasures', 'version'],
  ['a failure', 'status', onlyOwner, 'erasures', 'version'],
  ['a failure', 'version', cancelIsObeyed, 'resubmits'],

  ['a cancellation', 'incarnation', sameIncarnation, 'resubmits'],
  ['a cancellation', 'generation'],
  ['a cancellation', 'status', onlyOwner, 'resubmits', 'version'],
  ['a cancellation', 'version', onlyOwner, 'resubmits', 'status'],

  ['a worker’s retry', 'incarnation', sameIncarnation, 'incarnations'],
  ['a worker’s retry', 'generation', onlyOwner, 'operators', 'version'],
  ['a worker’s retry', 'status', onlyOwner, 'operators', 'version'],
  ['a worker’s retry', 'version', cancelIsObeyed, 'operators'],

  ['a progress note', 'incarnation', sameIncarnation, 'incarnations'],
  ['a progress note', 'generation', onlyOwner, 'incarnations'],
  ['a progress note', 'status', onlyOwner, 'incarnations', 'newer-note'],
  ['a progress note', 'newer-note'],

  ['a renewal', 'incarnation', sameIncarnation, 'incarnations'],
  ['a renewal', 'generation', onlyOwner, 'incarnations'],
  ['a renewal', 'status', onlyOwner, 'incarnations'],
  ['a renewal', 'longer-lease', leaseGrows, 'incarnations'],

  ['an operator’s cancel of a queued job', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s cancel of a queued job', 'version', finalStatus, 'resubmits'],

  ['an operator’s cancel of a waiting job', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['an operator’s cancel of a waiting job', 'version', appendOnly, 'wakeUps'],

  ['an operator’s cancel of a failed job', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s cancel of a failed job', 'version', finalStatus, 'resubmits'],

  ['an operator’s request to cancel', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s request to cancel', 'version', versionChanges, 'resubmits'],

  ['an operator’s cancel by force', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s cancel by force', 'version', finalStatus, 'resubmits'],

  ['an operator’s retry by force', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s retry by force', 'version', finalStatus, 'resubmits'],

  ['an operator’s retry of a waiting job', 'incarnation', sameIncarnation, 'reconciliations'],
  ['an operator’s retry of a waiting job', 'version', finalStatus, 'resubmits'],

  ['an operator’s retry of a failed job', 'incarnation', sameIncarnation, 'resubmits'],
  ['an operator’s retry of a failed job', 'version', finalStatus, 'erasures'],
  [
    'an operator’s retry of a failed job',
    'received',
    'an accepted notification never changes',
    'notifiedFailures',
  ],

  ['an erasure', 'incarnation'],
  ['an erasure', 'received', 'a job that keeps a notification', 'notifiedFailures'],
  ['an erasure', 'version', 'a job is erased once', 'erasures'],

  [
    'the relay’s write that marks a job as reconciled',
    'incarnation',
    sameIncarnation,
    'reconciliations',
  ],
  ['the relay’s write that marks a job as reconciled', 'version', staysDue, 'reconciliations'],

  ['the sweeper’s write that records a sweep', 'incarnation'],
  ['the sweeper’s write that records a sweep', 'version', staysDue, 'retriedSweeps'],

  ['the save of a step', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['the save of a step', 'generation', 'a saved step never changes', 'steps'],
  ['the save of a step', 'status', onlyOwner, 'steps'],

  ['the outcome of a wait', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['the outcome of a wait', 'generation', onlyOwner, 'waits'],
  ['the outcome of a wait', 'status', onlyOwner, 'waits'],

  ['the timeout of a wait', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['the timeout of a wait', 'generation', onlyOwner, 'waits'],
  ['the timeout of a wait', 'status', onlyOwner, 'waits'],
  ['the timeout of a wait', 'received', 'a wait never times out', 'waits'],

  ['the beginning of a wait', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['the beginning of a wait', 'generation', onlyOwner, 'waits', 'version'],
  ['the beginning of a wait', 'status', onlyOwner, 'waits', 'version'],
  ['the beginning of a wait', 'version', cancelIsObeyed, 'wakeUps'],
  ['the beginning of a wait', 'received', noMissedNotification, 'waits'],

  ['a notification', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['a notification', 'version', noMissedNotification, 'waits'],
  ['a notification', 'new-notification', 'an accepted notification never changes', 'senders'],
  ['a notification', 'notification-room', 'notifications stay within', 'senders'],

  ['a notification that wakes its job', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['a notification that wakes its job', 'version', finalStatus, 'wakeUps'],
  ['a notification that wakes its job', 'new-notification'],
  ['a notification that wakes its job', 'notification-room'],

  ['the timer’s wake-up', 'incarnation', sameIncarnation, 'reusedKeys'],
  ['the timer’s wake-up', 'version', finalStatus, 'wakeUps'],
];
