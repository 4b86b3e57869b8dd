import { isDeepStrictEqual } from 'node:util';
import {
  erasedUpload,
  isUserRecordField,
  toStepKey,
} from '../../../../lib/core/stored/step-keys.ts';
import { maxTime } from '../../../../lib/core/time.ts';
import { createJobView } from '../../../../lib/jobs/client/job-view.ts';
import { jobSizes } from '../../../../lib/jobs/constants.ts';
import { canRunAgain, hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import { findRecord, listRecords, type WaitRecord } from '../../../../lib/jobs/row/records.ts';
import type { RowRules, RowTransition } from './checker.ts';

/** The invariants of the steps, waits and notifications in a job's row. */
export const stepRules: RowRules = {
  'a saved step never changes': (transition) => keepsRecords(transition, 'step'),

  'an accepted notification never changes': (transition) =>
    keepsRecords(transition, 'notification'),

  'a wait keeps its end, and gets one outcome': ({ before, after }) =>
    after.erasedAt !== undefined ||
    listRecords(before, 'wait').every(([name, wait]) => {
      const next = findRecord(after, 'wait', name);
      if (next === undefined) return runsAgain({ before, after });
      return isOpen(wait) ? next?.until === wait.until : isDeepStrictEqual(next, wait);
    }),

  'a retry that forgets a step or wait forgets all later ones, and the open waits': (
    transition,
  ) => {
    const first = Math.min(...listForgotten(transition).map(({ rank }) => rank));
    return (
      listForgotten(transition).length === 0 ||
      listCalls(transition.after).every(({ rank }) => rank < first)
    );
  },

  'a wait takes only a notification of its name that no other wait took': (transition) =>
    listNewOutcomes(transition).every(
      (wait) =>
        wait.notificationId === undefined ||
        listFreeNotifications(transition.before, wait).includes(wait.notificationId),
    ),

  'a wait never times out while it could take a notification': (transition) =>
    listNewOutcomes(transition).every(
      (wait) =>
        wait.notificationId !== undefined ||
        listFreeNotifications(transition.before, wait).length === 0,
    ),

  'a job never waits for a notification that it has': ({ after }) =>
    !isInOwnWait(after) ||
    listWaits(after)
      .filter(isOpen)
      .every((wait) => listFreeNotifications(after, wait).length === 0),

  'a waiting job is due when its first wait ends': ({ after }) =>
    !isInOwnWait(after) ||
    listWaits(after)
      .filter(isOpen)
      .every(({ until }) => (after.wakeAt ?? maxTime) <= until),

  'only a running job saves steps and outcomes': (transition) =>
    transition.before.status === 'running' ||
    (listNewOutcomes(transition).length === 0 &&
      listRecords(transition.after, 'step').length <=
        listRecords(transition.before, 'step').length),

  'an ended job gets no step or wait, and a notification only after an unexpected failure': (
    transition,
  ) => {
    const { before, after } = transition;
    if (!hasEnded(before) || isErasure(transition)) return true;
    const kept = countRecords(before) - listForgotten(transition).length;
    const isNotified =
      hasFailedUnexpectedly(before) && before.receivedBytes !== after.receivedBytes;
    return countRecords(after) === kept + (isNotified ? 1 : 0);
  },

  'an erasure leaves only the unread notifications, without their data': (transition) =>
    !isErasure(transition) || leavesOnlyUnread(transition),

  'a job that keeps a notification for its retry is neither erased nor deleted': ({
    before,
    after,
  }) =>
    !(keepsNotification(before) && after.erasedAt !== undefined) &&
    !(keepsNotification(after) && after.ttl !== undefined),

  'an ended job lists a notification as unread exactly if it neither took it nor keeps it': ({
    after,
  }) => {
    if (!hasEnded(after) || after.expiredAt !== undefined) return true;
    const listed = createJobView({ bucket: undefined as never }, after).unread.map(({ id }) => id);
    return isDeepStrictEqual(listed.sort(), keepsNotification(after) ? [] : listUntakenIds(after));
  },

  'notifications stay within their limit': ({ after }) =>
    (after.receivedBytes ?? 0) <= jobSizes.notifications,

  'a job keeps the code version with which it began': ({ before, after }) =>
    before.generation === 0 || before.codeVersion === after.codeVersion,
};

function keepsRecords({ before, after }: RowTransition, kind: 'step' | 'notification'): boolean {
  return (
    after.erasedAt !== undefined ||
    listRecords(before, kind).every(([name, record]) => {
      const next = findRecord(after, kind, name);
      if (kind === 'step' && next === undefined) return runsAgain({ before, after });
      return isDeepStrictEqual(next, record) || losesOutputOfChild({ before, after }, name);
    })
  );
}

/** Whether the erasure of a child removes its output from a parent that never runs again. */
function losesOutputOfChild({ before, after }: RowTransition, name: string): boolean {
  const step = findRecord(after, 'step', name);
  const isCall = findRecord(before, 'children', toStepKey(name))?.count === 1;
  const isErased = step?.uploadedBy === erasedUpload && step.json === undefined;
  return isCall && isErased && hasEnded(before) && !canRunAgain(before);
}

const runsAgain = ({ before, after }: RowTransition) => hasEnded(before) && !hasEnded(after);

/** Returns the steps and waits that a retry with `from` has removed. */
export function listForgotten(transition: RowTransition) {
  const calls = runsAgain(transition) ? listCalls(transition.before) : [];
  return calls.filter(({ kind, name }) => findRecord(transition.after, kind, name) === undefined);
}

function listCalls(job: JobRow) {
  return (['step', 'wait'] as const).flatMap((kind) =>
    listRecords(job, kind).map(([name, { rank = Infinity }]) => ({ kind, name, rank })),
  );
}

/** Whether the job's code has asked for the wait. A job that waits for a group, a limit or a retry has not. */
const isInOwnWait = ({ reason }: JobRow): boolean =>
  reason === 'time' || reason === 'notification' || reason === 'children';

/** An expired job counts as erased, but its row is deleted as a whole. */
const isErasure = ({ before, after }: RowTransition): boolean =>
  before.erasedAt === undefined && after.erasedAt !== undefined && after.expiredAt === undefined;

export function leavesOnlyUnread({ before, after }: RowTransition): boolean {
  const ids = listUntakenIds(before);
  return (
    countRecords(after) === ids.length &&
    ids.every((id) => findRecord(after, 'notification', id)?.json === 'null')
  );
}

export const hasFailedUnexpectedly = (job: JobRow): boolean =>
  job.status === 'failed' && job.erasedAt === undefined && !job.failure.expected;

export const keepsNotification = (job: JobRow): boolean =>
  hasFailedUnexpectedly(job) && listUntakenIds(job).length > 0;

const isOpen = (wait: WaitRecord | undefined): boolean => wait?.endedAt === undefined;

const listWaits = (job: JobRow) => listRecords(job, 'wait').map(([, wait]) => wait);

const countRecords = (job: JobRow): number => Object.keys(job).filter(isUserRecordField).length;

function listNewOutcomes({ before, after }: RowTransition): readonly WaitRecord[] {
  return listRecords(after, 'wait')
    .filter(([name, wait]) => !isOpen(wait) && isOpen(findRecord(before, 'wait', name)))
    .map(([, wait]) => wait);
}

/** Returns the ids of the notifications that a wait could take. */
function listFreeNotifications(job: JobRow, { waitsFor }: WaitRecord): readonly string[] {
  return listUntakenIds(job).filter((id) => findRecord(job, 'notification', id)?.name === waitsFor);
}

function listUntakenIds(job: JobRow): readonly string[] {
  const takenIds = listWaits(job).map(({ notificationId }) => notificationId);
  const ids = listRecords(job, 'notification').map(([id]) => id);
  return ids.filter((id) => !takenIds.includes(id)).sort();
}
