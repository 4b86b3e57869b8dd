import type { OperatorAction } from '../../../lib/jobs/client/operator-actions.ts';
import { maxCrashes } from '../../../lib/jobs/constants.ts';
import type { Notification } from '../../../lib/jobs/steps/waits/notifications.ts';
import type { WorkerAction } from './attempt.ts';

/** The bounds of a model: which processes take part, and what they can do. */
export interface Scope {
  /** How many attempts start at most. Two of them can be alive at a time. */
  readonly attempts: number;
  readonly generations: number;
  /** Each reading of a clock can give any of these times. */
  readonly clockHours: readonly number[];
  readonly workerActions: readonly WorkerAction[];
  readonly operatorActions: readonly OperatorAction[];
  /** Each has its own sender. */
  readonly notifications: readonly Notification[];
  /** Each worker can have any of these. */
  readonly codeVersions: readonly number[];
  /** The job is submitted at hour 0, and waits if it starts later. */
  readonly startHour: number;
  /** The job begins with this many crashes, so that few attempts can reach the limit. */
  readonly crashes: number;
  /** Whether the relay publishes the job's events and marks it as reconciled, and the sweeper cleans up after it. */
  readonly hasReconciliation: boolean;
  /** How often the job is created. Its row is deleted in between. */
  readonly incarnations: number;
}

const cancel: OperatorAction = { kind: 'cancel', force: false, reason: undefined };
const force: OperatorAction = { kind: 'cancel', force: true, reason: undefined };
const retry: OperatorAction = { kind: 'retry', force: false, reason: undefined };
const forceRetry: OperatorAction = { kind: 'retry', force: true, reason: undefined };
const retryFromStep: OperatorAction = {
  kind: 'retry',
  force: false,
  reason: undefined,
  from: 'work',
};
const erase: OperatorAction = { kind: 'erase', reason: 'requested' };
const eraseFromCode: OperatorAction = { kind: 'erase', reason: undefined };

const approval = (id: string, json = 'true'): Notification => ({ name: 'approval', id, json });
/** Two of these don't fit into one job. */
const largeJson = '1'.repeat(17_000);

const base: Scope = {
  attempts: 3,
  generations: 3,
  clockHours: [0, 2],
  workerActions: ['succeed', 'fail', 'retry'],
  operatorActions: [],
  notifications: [],
  codeVersions: [1],
  startHour: 0,
  crashes: 0,
  hasReconciliation: false,
  incarnations: 1,
};

/** Each scope covers a different part of the protocol. */
export const scopes = {
  owners: { ...base, workerActions: ['upload', 'progress', 'succeed', 'fail', 'retry'] },
  renewals: { ...base, workerActions: ['renew', 'succeed'], operatorActions: [cancel] },
  operators: { ...base, attempts: 2, operatorActions: [cancel, force, forceRetry] },
  crashes: {
    ...base,
    crashes: maxCrashes - 2,
    clockHours: [0, 2, 4],
    workerActions: ['succeed'],
    operatorActions: [cancel],
  },
  lastCrash: {
    ...base,
    attempts: 2,
    crashes: maxCrashes - 1,
    workerActions: ['renew', 'step', 'fail'],
    operatorActions: [cancel],
  },
  erasures: {
    ...base,
    attempts: 2,
    workerActions: ['succeed', 'fail'],
    operatorActions: [retry, erase],
    hasReconciliation: true,
  },
  erasedFiles: {
    ...base,
    attempts: 2,
    workerActions: ['upload', 'succeed'],
    operatorActions: [eraseFromCode, erase],
    hasReconciliation: true,
  },
  sweeps: { ...base, workerActions: ['upload', 'succeed', 'fail'], hasReconciliation: true },
  retriedSweeps: {
    ...base,
    attempts: 2,
    clockHours: [0],
    workerActions: ['upload', 'fail'],
    operatorActions: [retry],
    hasReconciliation: true,
  },
  incarnations: {
    ...base,
    incarnations: 2,
    workerActions: ['progress', 'renew', 'succeed', 'retry'],
  },
  resubmits: {
    ...base,
    attempts: 2,
    incarnations: 2,
    clockHours: [0],
    workerActions: ['succeed', 'fail'],
    operatorActions: [cancel, force, forceRetry],
  },
  reconciliations: {
    ...base,
    incarnations: 2,
    clockHours: [0],
    workerActions: ['succeed', 'fail', 'retry'],
    operatorActions: [retry],
    hasReconciliation: true,
  },
  steps: { ...base, workerActions: ['step', 'retry'] },
  repeatedSteps: {
    ...base,
    attempts: 2,
    clockHours: [0],
    workerActions: ['upload', 'step', 'fail'],
    operatorActions: [retryFromStep, cancel],
  },
  files: {
    ...base,
    attempts: 2,
    clockHours: [0],
    workerActions: ['upload', 'step', 'wait', 'succeed'],
    operatorActions: [cancel],
    hasReconciliation: true,
  },
  waits: { ...base, attempts: 2, workerActions: ['wait', 'retry'], notifications: [approval('a')] },
  twoWaits: {
    ...base,
    attempts: 2,
    clockHours: [0],
    workerActions: ['wait-twice'],
    notifications: [approval('a'), approval('b')],
  },
  wakeUps: {
    ...base,
    attempts: 2,
    clockHours: [0],
    workerActions: ['wait', 'fail'],
    operatorActions: [cancel, forceRetry],
    notifications: [approval('a')],
  },
  senders: {
    ...base,
    attempts: 1,
    clockHours: [0],
    startHour: 1,
    workerActions: ['succeed'],
    operatorActions: [cancel],
    notifications: [approval('a'), approval('a', largeJson), approval('b', largeJson)],
  },
  notifiedFailures: {
    ...base,
    attempts: 1,
    clockHours: [0],
    workerActions: ['step', 'fail-unexpectedly'],
    operatorActions: [retryFromStep, erase],
    notifications: [approval('a'), approval('b')],
    hasReconciliation: true,
  },
  reusedKeys: {
    ...base,
    attempts: 2,
    incarnations: 2,
    clockHours: [0],
    workerActions: ['step', 'wait'],
    operatorActions: [force],
    notifications: [approval('a')],
  },
  renewedSteps: { ...base, attempts: 2, workerActions: ['renew', 'step', 'wait'] },
  deployments: { ...base, attempts: 2, workerActions: ['wait'], codeVersions: [1, 2] },
} as const satisfies Record<string, Scope>;

/** `owners` and `operators` in one scope. It takes minutes, so only `npm run test:suite -- model` runs it. */
export const together: Scope = {
  ...scopes.owners,
  operatorActions: scopes.operators.operatorActions,
};
