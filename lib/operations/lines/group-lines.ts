// Reads the lines of groups, and says for each why it doesn't move and whether somebody has to act.

import { isGroupLine } from '../../core/table-keys.ts';
import { elapsed, hours, type Instant } from '../../core/time.ts';
import { hasEnded, type JobRow } from '../../jobs/job-row.ts';
import { listRecords } from '../../jobs/steps/records.ts';
import type { Store } from '../../ports/store.ts';
import type { DueEntry } from '../jobs/indexes.ts';
import { findGroup, formatWakeUp, nameLineWaits } from '../jobs/phrases.ts';
import { readRows } from '../jobs/rows.ts';
import { describeState, overdueAfter } from '../jobs/state.ts';
import type { GroupLine, LineName } from '../jobs/views.ts';
import { findAwaitedEvent } from './awaited-event.ts';
import { describeLineFront, type LineFront, readLineFront } from './line-front.ts';

export interface GroupFront extends LineFront, LineName {}

/** Lists the lines in which these jobs wait, each once, in the order of the jobs. */
export function listLines(entries: readonly DueEntry[]): readonly string[] {
  return [
    ...new Set(entries.toSorted((a, b) => a.dueAt - b.dueAt).flatMap(({ line }) => line ?? [])),
  ];
}

/**
 * Reads the groups that failed jobs block, and then those of the other lines.
 *
 * The index `due` already shows that a failed job blocks its group, but for any other group only its line does. So if there are
 * others, at most half of the groups that are read come from the partition `blocked`.
 */
export async function readGroupFronts(
  store: Store,
  { blocked, lines }: { readonly blocked: readonly DueEntry[]; readonly lines: readonly string[] },
  most: number,
): Promise<{ readonly fronts: readonly GroupFront[]; readonly isCutOff: boolean }> {
  const others = lines.filter(isGroupLine);
  const mostBlocked = Math.max(Math.ceil(most / 2), most - others.length);
  const { jobs, unreadable } = await readRows(
    store,
    blocked.slice(0, mostBlocked).map(({ id }) => id),
  );
  const all = [...new Set([...jobs.flatMap(({ turn }) => turn?.line ?? []), ...others])];
  const fronts = await Promise.all(
    all.slice(0, most).map(async (line) => {
      const front = await readLineFront(store, line, { holders: 1, waiting: 10 });
      // A line's key has only a hash of the group's key. Each of its jobs has the key itself.
      const member = front.holders.jobs[0] ?? front.waiting.value[0];
      const group = member && findGroup(member);
      return group ? [{ ...front, ...group }] : [];
    }),
  );
  const isCutOff = all.length > most || blocked.length > mostBlocked || unreadable.length > 0;
  return { fronts: fronts.flat(), isCutOff };
}

export function describeGroupLine(front: GroupFront, now: Instant): GroupLine {
  const { name, key, holders } = front;
  const [holder] = holders.jobs;
  const needsHelp =
    holder !== undefined &&
    (blocksGroup(holder) || hasRetriedLong(holder, now) || hasOverdueEvent(holder, now));
  return {
    name,
    key,
    ...describeLineFront(front, now),
    cause: holder ? nameCause(holder, now) : nameMissingHolder(front),
    since: holder && findTurnStart(holder),
    isBlocked: needsHelp || holders.unreadable.length > 0,
  };
}

export const blocksGroup = ({ status, turn }: JobRow): boolean =>
  status === 'failed' && turn !== undefined;

/** Whether the job's attempts have kept failing for an hour, without a saved step or an operator's retry in between. */
function hasRetriedLong(job: JobRow, now: Instant): boolean {
  if (hasEnded(job) || job.failure === undefined) return false;
  const times = [
    ...listRecords(job, 'step').map(([, { time }]) => time),
    ...listRecords(job, 'wait').map(([, { time, endedAt = time }]) => endedAt),
    // An event means that the job had ended, and an operator has retried it. The attempt that ended it has the same time
    // as the event, and the added millisecond leaves that attempt out.
    ...job.events.map(({ time }) => time + 1),
  ];
  const { attempts = [], failures, unavailableSince = now } = job;
  const lastProgress = Math.max(findTurnStart(job), ...times);
  // The row keeps only the last ten attempts. If more have failed, the first of them came after the last progress.
  const firstFailure =
    failures > attempts.length
      ? lastProgress
      : attempts.find(({ endedAt }) => endedAt >= lastProgress)?.endedAt;
  const since = Math.min(unavailableSince, firstFailure ?? now) as Instant;
  return elapsed(since, now) >= hours(1);
}

function hasOverdueEvent(job: JobRow, now: Instant): boolean {
  return elapsed(findAwaitedEvent(job)?.time ?? now, now) >= overdueAfter;
}

export const findTurnStart = ({ waitedForTurn, submittedAt }: JobRow): Instant =>
  waitedForTurn?.[1] ?? submittedAt;

function nameCause(holder: JobRow, now: Instant): string {
  if (findAwaitedEvent(holder)) return 'Event not published';
  const { reason } = holder;
  const when = formatWakeUp(holder, now);
  const causes = {
    time: `Goes on ${when}`,
    notification: 'Notification',
    children: 'Children',
    retry: `Retry ${when}`,
    ...nameLineWaits(holder),
  };
  return reason === undefined ? describeState(holder, now).label : causes[reason];
}

function nameMissingHolder({ holders, waiting }: LineFront): string {
  if (holders.unreadable.length > 0) return 'Job not readable';
  return waiting.value.length > 0 ? 'Passing the turn on' : 'No open job';
}
