import { isDeepStrictEqual } from 'node:util';
import { maxTime } from '../../../../lib/core/time.ts';
import { jobSizes } from '../../../../lib/jobs/constants.ts';
import { hasEnded, type JobRow } from '../../../../lib/jobs/row/job-row.ts';
import {
  findRecord,
  isUserRecordField,
  listRecords,
  type WaitRecord,
} from '../../../../lib/jobs/steps/records.ts';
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

  'an ended job gets no step, wait or notification, and an erased job has none': ({
    before,
    after,
  }) => {
    const kept = countRecords(before) - listForgotten({ before, after }).length;
    return !hasEnded(before) || countRecords(after) === (keepsData(after) ? kept : 0);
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
      return isDeepStrictEqual(next, record);
    })
  );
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

/** Whether the job's code has asked for the wait. A job that waits for a line or a retry has not. */
const isInOwnWait = ({ reason }: JobRow): boolean =>
  reason === 'time' || reason === 'notification' || reason === 'children';

/** An expired job counts as erased, but its row is deleted as a whole. */
const keepsData = (job: JobRow): boolean =>
  job.erasedAt === undefined || job.expiredAt !== undefined;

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
  const takenIds = listWaits(job).map(({ notificationId }) => notificationId);
  return listRecords(job, 'notification')
    .filter(([id, { name }]) => name === waitsFor && !takenIds.includes(id))
    .map(([id]) => id);
}
