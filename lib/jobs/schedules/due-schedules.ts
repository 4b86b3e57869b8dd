/*
 * Finds the dynamic schedules that are due, and spreads their runs over many invocations of the function `schedules`.
 *
 * One invocation submits only a few dozen runs a second, and customers tend to choose the same times. So the invocation
 * that runs every minute reads only the index `due`, and sends delayed SQS messages that name the due schedules. The
 * invocations that receive those messages read the rows and submit the runs. A schedule stays due in the index until its
 * run has been handled, so a lost message is sent again a minute later.
 */

import { isNearDeadline } from '../../core/invocation/handler-context.ts';
import { splitIntoChunks } from '../../core/lists.ts';
import { outageError } from '../../core/ports/commit.ts';
import type { OutgoingMessage } from '../../core/ports/sender.ts';
import type { Row } from '../../core/ports/store.ts';
import { listDueKeys } from '../../core/stored/index-keys.ts';
import { dueIndex, tables, targets } from '../../core/stored/names.ts';
import { parseScheduleRowId } from '../../core/stored/schedule-keys.ts';
import { thresholds } from '../../core/telemetry/metric-names.ts';
import {
  addDuration,
  type Duration,
  elapsed,
  type Instant,
  isInstant,
  max,
  milliseconds,
  minutes,
  multiply,
  seconds,
  zero,
} from '../../core/time.ts';
import { toFields } from '../../core/values/fields.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { jobDurations } from '../constants.ts';
import { createDelayedMessage, isRowId } from '../engine/messages.ts';
import { batchSends, type Send } from '../engine/send-batches.ts';
import { reportFailedTimerWork } from '../engine/telemetry.ts';
import type { SchedulerInvocation } from './submit-scheduled-runs.ts';

/** The body of a message, which says that the schedules with these ids are due at the time `dueAt`. */
export interface DueSchedules {
  readonly rowIds: readonly string[];
  readonly dueAt: Instant;
}

const schedulesPerMessage = 10;

/** The entries of one page fill five SQS requests. With 8 shards, that stays within the 50 sockets of an SDK client. */
const pageSize = 500;

/** For each visible message in the queue, a schedule may be overdue this much longer before we send it again. */
const timePerMessage = milliseconds(100);

/** We send no more pages this close to Lambda's timeout, and leave the rest to the next minute. */
const deadlineMargin = seconds(5);

/** One search of the index. */
interface Search {
  readonly invocation: SchedulerInvocation;
  readonly send: Send;
  readonly startedAt: Instant;
  /** The last moment before the next search. If we looked further, two searches would both send the same runs. */
  readonly endAt: number;
  /** How long the messages that are in the queue may take to be handled. SQS is asked at most once. */
  backlog?: Promise<Duration>;
  /** The longest time by which a schedule was overdue. */
  oldest: Duration;
}

/** Sends a message for each schedule of these jobs that is due before the next minute. It reports errors. */
export async function sendDueSchedules(
  invocation: SchedulerInvocation,
  jobNames: readonly string[],
): Promise<void> {
  const { backend, engine } = invocation;
  const send = batchSends((target, all) => backend.sender.send(target, all, engine.scope));
  const startedAt = engine.clock.now();
  const endAt = startedAt + jobDurations.timerInterval - 1;
  const search: Search = { invocation, send, startedAt, endAt, oldest: zero };
  const dueKeys = jobNames.flatMap((name) => listDueKeys(`schedule#${name}`));
  const results = await Promise.allSettled(dueKeys.map((dueKey) => searchShard(search, dueKey)));
  // An outage fails every shard, so we report only the first error.
  const failed = results.find((result) => result.status === 'rejected');
  if (failed) reportFailedTimerWork(engine, targets.dueSchedules, failed.reason);
  if (search.oldest >= thresholds.overdue)
    engine.observe({ kind: 'engine-late', at: engine.clock.now(), oldest: search.oldest });
}

async function searchShard(search: Search, dueKey: string): Promise<void> {
  const { engine, lambdaContext } = search.invocation;
  const query = { index: dueIndex.index, pk: dueKey, endAt: search.endAt, pageSize };
  const page: Row[] = [];
  for await (const entry of engine.store.query(tables.jobs, query)) {
    const lateness = elapsed(entry['dueAt'] as Instant, search.startedAt);
    search.oldest = max(search.oldest, lateness);
    // A schedule that is overdue during a backlog probably has its message in the queue already.
    if (lateness === 0 || lateness > (await estimateBacklog(search))) page.push(entry);
    if (page.length < pageSize) continue;
    await sendPage(search, page.splice(0));
    if (isNearDeadline(lambdaContext, deadlineMargin)) return;
  }
  await sendPage(search, page);
}

function estimateBacklog(search: Search): Promise<Duration> {
  search.backlog ??= search.invocation.backend.sender
    .countMessages(targets.dueSchedules)
    .then((count = 0) => multiply(timePerMessage, count));
  return search.backlog;
}

async function sendPage(search: Search, entries: readonly Row[]): Promise<void> {
  const { invocation, send } = search;
  const now = invocation.engine.clock.now();
  const visits = entries.flatMap((entry) =>
    listVisitTimes(search, entry).map((time) => ({ time, rowId: parseScheduleRowId(entry) })),
  );
  const messages = [...Map.groupBy(visits, ({ time }) => time)].flatMap(([dueAt, ofOneTime]) =>
    splitIntoChunks(ofOneTime, schedulesPerMessage).map((chunk) =>
      createMessage({ rowIds: chunk.map(({ rowId }) => rowId), dueAt }, now),
    ),
  );
  const results = await Promise.all(messages.map((each) => send(targets.dueSchedules, each)));
  const failed = results.find((result) => result.kind !== 'sent');
  if (failed) throw outageError(`some due schedules could not be sent to SQS: ${failed.reason}`);
}

/**
 * Returns the times at which to look at a schedule. An overdue schedule may have another run before the next search,
 * which the index doesn't show yet. Without a second message, a schedule for every minute that was late once would
 * therefore stay late forever.
 */
function listVisitTimes({ startedAt, endAt }: Search, entry: Row): readonly Instant[] {
  const dueAt = entry['dueAt'] as Instant;
  if (dueAt > startedAt) return [dueAt];
  const nextMinute = addDuration((startedAt - (startedAt % minutes(1))) as Instant, minutes(1));
  return nextMinute <= endAt ? [startedAt, nextMinute] : [startedAt];
}

function createMessage(body: DueSchedules, now: Instant): OutgoingMessage {
  const [id = ''] = body.rowIds;
  return createDelayedMessage(id, body, elapsed(now, body.dueAt));
}

/** Parses the body of an SQS message, and returns `undefined` if it is not one of ours. */
export function parseDueSchedules(body: string): DueSchedules | undefined {
  const { rowIds, dueAt } = toFields(tryParseJson(body));
  const isValid = Array.isArray(rowIds) && rowIds.every(isRowId) && isInstant(dueAt);
  return isValid ? { rowIds, dueAt } : undefined;
}
