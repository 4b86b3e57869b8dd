// Finds the jobs and groups that need attention, for the overview.

import type { JobId } from '../../core/ids.ts';
import { elapsed, type Instant } from '../../core/time.ts';
import type { JobRow } from '../../jobs/job-row.ts';
import { type Alert, type Findings, reportUnreadable } from '../findings.ts';
import { formatAge, formatCount, formatDistance } from '../format.ts';
import { describeAwaitedEvent } from '../lines/awaited-event.ts';
import { describeGroupLine, type GroupFront } from '../lines/group-lines.ts';
import { type Found, found, joinSections, listItems, type Section } from '../section.ts';
import type { JobSource } from '../source.ts';
import { code, joinSentences, say, type Text } from '../text.ts';
import type { DueEntry } from './indexes.ts';
import { linkId, nameJob } from './phrases.ts';
import { readRows } from './rows.ts';
import { describeState, overdueAfter } from './state.ts';

/** The first entries of each index, for the jobs with one name. */
export interface NameIndexes {
  readonly name: string;
  /** Queued or running. */
  readonly active: Section<readonly DueEntry[]>;
  /** Waiting, with a time at which the timer wakes them. */
  readonly waking: Section<readonly DueEntry[]>;
  /** Waiting for other jobs: in a line, or for their children. */
  readonly behind: Section<readonly DueEntry[]>;
  readonly failed: Section<readonly JobId[]>;
}

/** No index has the code of a failure. So the rows of this many jobs are read, shared among the names that have any. */
const sampleSize = 10;

/** @param areEventsLate - a failed job joins the partition `blocked` only once its event is published */
export function checkGroups(
  source: JobSource,
  fronts: Section<readonly GroupFront[]>,
  blocked: Section<readonly DueEntry[]>,
  areEventsLate: boolean,
): Findings {
  const now = source.backend.clock.now();
  const alerts = listItems(fronts).flatMap((front) => reportBlocked(source, front, now) ?? []);
  if (fronts.kind === 'failed') alerts.push(reportUnreadable('the groups of jobs', fronts.reason));
  if (blocked.kind === 'failed') return { alerts, checks: [] };
  const checks = [
    ...(blocked.value.length === 0 && !areEventsLate
      ? [{ name: 'Failed jobs', detail: 'none blocks a group' }]
      : []),
    ...(fronts.kind === 'cut-off'
      ? [{ name: 'Lines', detail: `examined only the first ${fronts.value.length}` }]
      : []),
  ];

  const reported = listItems(fronts).flatMap(({ holders }) => holders.ids);
  const others = found(
    blocked.value.filter(({ id }) => !reported.includes(id)),
    blocked.kind === 'cut-off',
  );
  const [oldest] = others.value;
  if (oldest !== undefined)
    alerts.push({
      kind: 'group',
      severity: 'error',
      title: say`Failed jobs block ${formatCount(others, others.value.length < blocked.value.length ? 'other group' : 'group')}`,
      detail: say`The oldest is ${linkId(oldest.id)}, which failed ${formatDistance(oldest.dueAt, now)}. A blocked group waits until you retry or cancel its job.`,
      link: { label: 'Show jobs', to: { kind: 'jobs', tab: 'failed' } },
    });
  return { alerts, checks };
}

function reportBlocked(source: JobSource, front: GroupFront, now: Instant): Alert | undefined {
  const { name, key, holders, waiting } = front;
  const { isBlocked, since = now } = describeGroupLine(front, now);
  if (!isBlocked) return undefined;
  const common = {
    kind: 'group',
    severity: 'error',
    link: { label: 'Open group', to: { kind: 'group', name, key } },
  } as const;
  const [holder] = holders.jobs;
  if (holder === undefined)
    return {
      ...common,
      title: say`Could not read the job that has the turn in ${key}`,
      detail: say`${holders.unreadable[0]?.reason}`,
    };

  const { length } = waiting.value;
  const subject =
    length === 0
      ? say`It waits behind ${nameJob(holder)}`
      : say`${formatCount(waiting, 'job')} ${length === 1 ? 'waits' : 'wait'} behind ${nameJob(holder)}`;
  return {
    ...common,
    title: say`${key} is blocked, and has not moved for ${formatAge(elapsed(since, now))}`,
    detail: joinSentences(
      say`${subject}, which ${describeState(holder, now).predicate}.`,
      describeAwaitedEvent(source, holder),
    ),
  };
}

export async function checkFailedJobs(
  source: JobSource,
  names: readonly NameIndexes[],
): Promise<Findings> {
  const share = Math.ceil(
    sampleSize / names.filter(({ failed }) => listItems(failed).length > 0).length,
  );
  const alerts = await Promise.all(
    names.map(async ({ name, failed }) => {
      if (failed.kind === 'failed')
        return [reportUnreadable(`the failed ${name} jobs`, failed.reason)];
      return failed.value.length === 0 ? [] : [await reportFailed(source, name, failed, share)];
    }),
  );
  return { alerts: alerts.flat(), checks: [] };
}

async function reportFailed(
  { backend }: JobSource,
  name: string,
  failed: Found<readonly JobId[]>,
  share: number,
): Promise<Alert> {
  const { jobs, unreadable } = await readRows(backend.store, failed.value.slice(0, share));
  const isSample = failed.value.length > share;
  const sentences = describeCodes(
    jobs.filter(({ status }) => status === 'failed'),
    backend.clock.now(),
  );
  return {
    kind: 'failed',
    severity: 'warning',
    title: say`${formatCount(failed, `${name} job`)} ${failed.value.length === 1 ? 'has' : 'have'} failed`,
    detail: joinSentences(
      isSample && say`Of the newest ${String(share)}:`,
      ...sentences,
      unreadable.length > 0 && say`${formatCount(unreadable.length, 'row')} could not be read.`,
    ),
    link: { label: 'Show jobs', to: { kind: 'jobs', tab: 'failed', name } },
  };
}

/** For example "8 with iban-rejected, the latest 6 min ago." and "2 with not-settled." */
function describeCodes(jobs: readonly JobRow[], now: Instant): readonly Text[] {
  const codes = [...new Set(jobs.map(({ failure }) => failure?.code))];
  const byCode = codes.map((each) => jobs.filter(({ failure }) => failure?.code === each));
  return byCode
    .sort((a, b) => b.length - a.length)
    .map((same, i) => {
      const failure = same[0]?.failure;
      const latest = Math.max(
        ...same.map(({ events, changedAt }) => events.at(-1)?.time ?? changedAt),
      ) as Instant;
      const when = i === 0 && failure && `, the latest ${formatDistance(latest, now)}`;
      return say`${String(same.length)} ${failure ? say`with ${code(failure.code)}` : 'erased'}${when}.`;
    });
}

/**
 * Reports the jobs that the timer or a worker should have handled long ago.
 *
 * @param waits - the partitions in which only the timer can be late
 * @param active - those of queued and running jobs, which the timer leaves alone on purpose while their queue is long
 */
export function checkOverdue(
  waits: Section<readonly DueEntry[]>,
  active: Section<readonly DueEntry[]>,
  now: Instant,
): Findings {
  const all = joinSections([waits, active]);
  if (all.kind === 'failed')
    return { alerts: [reportUnreadable('whether jobs are overdue', all.reason)], checks: [] };
  const isOverdue = ({ dueAt }: DueEntry) => elapsed(dueAt, now) >= overdueAfter;
  const isTimerLate = listItems(waits).some(isOverdue);
  const entries = isTimerLate ? waits : active;
  // A shard may be cut off. But it is read from its oldest entry on, so the oldest overdue job is always among these.
  const overdue = listItems(entries)
    .filter(isOverdue)
    .sort((a, b) => a.dueAt - b.dueAt);
  const [oldest] = overdue;
  if (oldest === undefined)
    return { alerts: [], checks: [{ name: 'Waits', detail: 'none is overdue' }] };
  const { id, dueAt } = oldest;
  const total = formatCount(found(overdue, entries.kind === 'cut-off'), 'job');
  const common = { kind: 'overdue', link: { label: 'Open job', to: { kind: 'job', id } } } as const;
  const alert: Alert = isTimerLate
    ? {
        ...common,
        severity: 'error',
        title: say`The timer is late for ${total}`,
        detail: say`The first was due ${formatDistance(dueAt, now)}. Check that the timer's rule is enabled, and its log for errors.`,
      }
    : {
        ...common,
        severity: 'warning',
        title: say`The workers are behind with ${total}`,
        detail: say`Look for a paused queue, or too few workers. If the queue is short, check that the timer runs.`,
      };
  return { alerts: [alert], checks: [] };
}
