/*
 * Reads one group for the console and the command line, with the *causes* that explain why it isn't moving. A group can
 * consist of jobs, or of the messages in a queue.
 *
 * A group of jobs is stored as a *semaphore*: a lock that one job holds, and a list of the jobs that wait for the lock.
 * The semaphore's *front* is the holder together with the first waiting jobs.
 */

import { groupIndex } from '../../../core/stored/names.ts';
import { formatSemaphoreKey } from '../../../core/stored/semaphore-keys.ts';
import type { CatalogQueue } from '../../../plan/catalog.ts';
import { isQueueOrConsumer, listGroupNames } from '../catalog.ts';
import { queryRows } from '../indexes.ts';
import { namePause, readPausedQueues } from '../jobs/pauses.ts';
import { readSemaphoreFront } from '../jobs/semaphore-front.ts';
import type { Cause, GroupOrLimitName, GroupView } from '../jobs/views.ts';
import {
  describeFailingMessage,
  findMessage,
  isStandardQueue,
} from '../queues/failing-messages.ts';
import { isQueuePaused } from '../queues/queues.ts';
import type { FailingMessageView } from '../queues/views.ts';
import type { Source } from '../source.ts';
import { joinSentences, link, say, time } from '../text.ts';
import { unfinishedMessageWarning } from '../unfinished-lists.ts';
import { refuseName } from '../unknown-name.ts';
import { readCauses } from './causes.ts';
import { describeJobGroup, findNextToRun } from './job-groups.ts';

/**
 * Reads one group, and the causes that explain why it isn't moving. It throws if the group itself can't be read.
 *
 * `name` can be a job's name, a group name that several jobs share, or the name of a queue or consumer. `key` selects
 * one of its groups, such as a customer's id. A standard queue has no groups, so there `key` is the id of a message.
 *
 * @throws Failure `name-unknown`
 */
export async function readGroup(
  source: Source,
  { name, key }: GroupOrLimitName,
): Promise<GroupView> {
  const { jobs, queues } = source.catalog;
  const groupName = jobs.find((job) => job.name === name || job.group === name)?.group;
  const queue = queues.find((each) => each.name === name && isQueueOrConsumer(each));
  if (queue !== undefined) {
    // Jobs may name their group after a queue. We then show the queue's group only if it has a failing message.
    const view = await readMessageGroup(source, queue, key);
    if (groupName === undefined || view.causes[0]?.message !== undefined) return view;
  }
  return readJobGroup(source, { name: groupName ?? name, key });
}

async function readJobGroup(source: Source, { name, key }: GroupOrLimitName): Promise<GroupView> {
  const { backend, catalog } = source;
  const { store, clock } = backend;
  const pk = formatSemaphoreKey('group', name, key);
  // A project without jobs has no table for them.
  if (catalog.jobs.length === 0) throw refuseGroupName(source, name);
  const front = await readSemaphoreFront(store, pk, { holders: 1, waiting: 25 });
  const isIdle = front.holders.ids.length + front.waiting.value.length === 0;
  // Jobs that were removed from the config can still hold up their group, so we refuse only a name without any.
  if (isIdle && !listGroupNames(catalog).includes(name)) throw refuseGroupName(source, name);
  const next = findNextToRun(front);
  const pausedQueue = (await readPausedQueues(source, [next])).get(next?.name);
  const jobGroup = describeJobGroup({ ...front, name, key }, clock.now(), pausedQueue);
  const exists =
    !isIdle || (await queryRows(store, { index: groupIndex.index, pk, limit: 1 })).length > 0;
  const causes = exists ? await readCauses(source, front, pausedQueue) : [missingGroup];
  const { isBlocked } = jobGroup;
  return { name, key, isBlocked, isPaused: pausedQueue !== undefined, causes, jobGroup };
}

function refuseGroupName({ catalog: { jobs, queues } }: Source, name: string): Error {
  const known = [...jobs.filter(({ group }) => group), ...queues.filter(isQueueOrConsumer)];
  return refuseName(
    'job with groups or queue',
    name,
    known.map((each) => each.name),
  );
}

export const missingGroup: Cause = {
  kind: 'backlog',
  title: say`This group doesn't exist`,
  detail: say`No stored job has this group key. Check its spelling, because the key must match exactly.`,
  offers: [] as const,
};

async function readMessageGroup(
  source: Source,
  queue: CatalogQueue,
  key: string,
): Promise<GroupView> {
  const { name } = queue;
  const [found, isPaused] = await Promise.all([
    findMessage(source, queue, key),
    isQueuePaused(source, queue),
  ]);
  const view = { name, key, isPaused, isSingleMessage: isStandardQueue(queue) };
  if (found.value !== undefined) {
    const { failing, ...message } = found.value;
    const causes = [describeFailure(source, message, isPaused)];
    return { ...view, isBlocked: message.isBlocking, causes };
  }
  // A `fifoHandler` records no failures, so we can't claim that no message of this group is failing.
  const subject = view.isSingleMessage ? 'this message' : 'the waiting messages of this group';
  const title =
    found.kind === 'read'
      ? say`No failure is recorded for ${subject}`
      : say`The queue has too many failing messages to find those of this group`;
  const toQueue = link(name, { kind: 'queue', name });
  const detail = joinSentences(
    isPaused && say`${namePause(name)}, so its messages wait until you resume it.`,
    view.isSingleMessage
      ? say`${toQueue} is a standard queue, which has no groups. If it had a message with this id, that message may have succeeded, may still wait, or may be a dead letter.`
      : say`SQS can't list the messages of a group, so some may still wait in the queue ${toQueue}, or be among its dead letters.`,
  );
  return { ...view, isBlocked: false, causes: [{ kind: 'backlog', title, detail, offers: [] }] };
}

function describeFailure(source: Source, message: FailingMessageView, isPaused: boolean): Cause {
  const { isBlocking, isSkipped, since, group } = message;
  const end = isBlocking ? 'you skip it' : 'has no attempts left';
  // For a message that an operator has skipped, `describeFailingMessage` normally ends by saying when the message will
  // become a dead letter. "Until then" refers to that moment.
  const outlook = isSkipped ? 'until then' : `until this message succeeds or ${end}`;
  // SQS moves a message to the dead-letter queue only when it is received, which doesn't happen in a paused queue.
  const blockEnds =
    isBlocking &&
    !isPaused &&
    !isSkipped &&
    " But a block doesn't last forever, because the message eventually moves to the dead-letter queue.";
  return {
    kind: isBlocking ? 'failed' : 'retry',
    title: say`${group === undefined ? 'The' : 'Its first'} message has been failing since ${time(since)}`,
    detail: joinSentences(
      say`It ${describeFailingMessage(message, source.backend.clock.now(), isPaused)}`,
      group !== undefined && say`The later messages of the group wait ${outlook}.${blockEnds}`,
      message.hasUnfinishedList && unfinishedMessageWarning,
    ),
    offers: [],
    message,
  };
}
