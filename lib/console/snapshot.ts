import { tryParseJson } from '../core/json.ts';
import { tables } from '../core/resources.ts';
import { toQueueName } from '../definitions/definition.ts';
import { getQueueName } from '../jobs/shared-queues.ts';
import type { QueueWorker } from '../local/assemble.ts';
import type { MemoryQueue } from '../local/fifo-queue.ts';
import { commandQueueName } from '../local/queue-definitions.ts';
import type { Store } from '../ports/store.ts';
import { parseDeadLetterReason } from '../queue/dead-letter.ts';
import {
  groupKey,
  parkedPrefix,
  parseParkedGroup,
  parseParkedMessage,
} from '../queue/parked-group.ts';
import { releaseAttribute } from '../queue/release-request.ts';
import { parseScheduleRow, scheduleRowKey } from '../timer/submit-ticks.ts';
import { getCommandLane, getMessageLabel, getRecordLabel } from './labels.ts';
import type { Playground, Sample } from './playground.ts';
import { describeSchedule } from './schedule-model.ts';
import type { SessionState } from './session-state.ts';
import type {
  DeadLetterModel,
  EnvironmentModel,
  LaneModel,
  MessageModel,
  ParkedGroupModel,
  SampleModel,
  WorkerModel,
} from './view-model.ts';

/** A lane shows this many messages and only counts the others. */
export const maxMessagesPerLane = 8;
const maxEmptyLanesPerQueue = 30;

type QueuedMessage = ReturnType<MemoryQueue['messages']>[number];

/** Copies the current state of all queues, workers, dead-letter queues and schedules into the view. */
export async function takeSnapshot(state: SessionState): Promise<void> {
  const { view, parts } = state;
  const queueWorkers = [...parts.queueWorkers.values()];
  for (const { queue } of queueWorkers) await updateLanes(state, queue);
  const workers = queueWorkers.flatMap((queueWorker) => listWorkers(state, queueWorker));
  view.replaceKind('worker', new Map(workers));
  view.replaceKind('deadLetter', new Map(queueWorkers.flatMap(listDeadLetters)));
  await updateSchedules(state);
  state.recorder.forgetExpiredJobs(parts.store, state.now);
  view.put('environment', '', describeEnvironment(state));
}

async function updateLanes(state: SessionState, memoryQueue: MemoryQueue): Promise<void> {
  const { view, parts, recorder } = state;
  const queue = memoryQueue.name;
  const queueKind = classifyQueue(state.playground, queue);
  const messagesByGroup = groupMessages(memoryQueue.messages(), queueKind);

  // A lane stays on the page after its last message is done, unless there are too many empty lanes.
  const emptyGroups = view
    .list('lane')
    .filter(([, lane]) => lane.queue === queue && !messagesByGroup.has(lane.group))
    .map(([, lane]) => lane.group);
  for (const group of emptyGroups.slice(0, -maxEmptyLanesPerQueue))
    view.delete('lane', `${queue} ${group}`);

  for (const group of [...emptyGroups.slice(-maxEmptyLanesPerQueue), ...messagesByGroup.keys()]) {
    const laneId = `${queue} ${group}`;
    const messages = messagesByGroup.get(group) ?? [];
    const canBeParked = queueKind === 'messages';
    view.put('lane', laneId, {
      queue,
      queueKind,
      group,
      messageCount: messages.length,
      firstMessages: messages.slice(0, maxMessagesPerLane).map(toMessageModel),
      ...recorder.getLaneProgress(laneId),
      parked: canBeParked ? await readParkedGroup(parts.store, queue, group) : undefined,
    });
  }
}

function classifyQueue({ settings }: Playground, queue: string): LaneModel['queueKind'] {
  if (queue.startsWith('commands-')) return 'commands';
  const isConsumer = settings.consumers?.some((consumer) => toQueueName(consumer) === queue);
  return isConsumer ? 'events' : 'messages';
}

function groupMessages(
  messages: readonly QueuedMessage[],
  queueKind: LaneModel['queueKind'],
): Map<string, QueuedMessage[]> {
  const groups = new Map<string, QueuedMessage[]>();
  for (const message of messages) {
    const lane =
      queueKind === 'commands' ? getCommandLane(message.body, message.group) : message.group;
    const group = groups.get(lane);
    if (group === undefined) groups.set(lane, [message]);
    else group.push(message);
  }
  return groups;
}

function toMessageModel(message: QueuedMessage): MessageModel {
  const isReleaseRequest = message.attributes?.[releaseAttribute] !== undefined;
  return {
    id: message.id,
    label: isReleaseRequest ? 'release' : getMessageLabel(message.body, message.dedupId),
    receiveCount: message.receiveCount,
    visibleAt: message.receivedAt === undefined ? undefined : message.visibleAt,
  };
}

async function readParkedGroup(
  store: Store,
  queue: string,
  group: string,
): Promise<ParkedGroupModel | undefined> {
  const key = groupKey({ queue, groupId: group });
  const groupRow = await store.read(tables.messages, key);
  const parkedGroup = groupRow && parseParkedGroup({ ...groupRow, ...key });
  if (parkedGroup === undefined) return undefined;

  const firstMessages: MessageModel[] = [];
  const query = { pk: key.pk, startAt: parkedPrefix, limit: maxMessagesPerLane };
  for await (const row of store.query(tables.messages, query)) {
    const message = parseParkedMessage(row);
    if (message === undefined) continue;
    const label = getRecordLabel(Object(tryParseJson(message.record ?? '')));
    firstMessages.push({ id: message.messageId, label, receiveCount: message.attempts });
  }
  const { parkedCount, parkedAt, code, reason } = parkedGroup;
  return { messageCount: parkedCount, firstMessages, parkedAt, code, reason };
}

function listWorkers(
  { recorder, frozenWorkers }: SessionState,
  { lambda }: QueueWorker,
): [id: string, worker: WorkerModel][] {
  return lambda.sandboxes().map(({ name: workerId, state, hasTimedOut, event }) => {
    const records = state === 'idle' ? [] : (event?.Records ?? []);
    const worker = {
      functionName: lambda.name,
      letter: recorder.workerLabels.getLetter(workerId),
      state,
      hasTimedOut,
      willFreeze: frozenWorkers.has(workerId) && state !== 'frozen',
      messageIds: records.map(({ messageId }) => messageId),
    };
    return [workerId, worker];
  });
}

function listDeadLetters({ queue, deadLetters }: QueueWorker): [string, DeadLetterModel][] {
  return deadLetters.messages().map(({ id, group, body, dedupId, attributes, sentAt }) => {
    const { code, reason } = parseDeadLetterReason(attributes ?? {}, dedupId);
    const label = getMessageLabel(body, dedupId.replace(/^dead:/, ''));
    return [id, { queue: queue.name, group, label, failedAt: sentAt, code, reason }];
  });
}

async function updateSchedules({ view, parts, now }: SessionState): Promise<void> {
  for (const { id, job, name, cron, timeZone } of parts.schedules) {
    const row = await parts.store.read(tables.messages, scheduleRowKey(job.name, name));
    // A schedule has no row until the function for schedules first runs.
    const position = parseScheduleRow(row) ?? { cron, timeZone, handledUntil: now };
    view.put('schedule', id, describeSchedule(id, position, now));
  }
}

function describeEnvironment(state: SessionState): EnvironmentModel {
  const { name, samples, tutorials, bug } = state.playground;
  return {
    kind: 'local',
    name,
    notes: [],
    readErrors: [],
    samples: samples.map((sample) => toSampleModel(state, sample)),
    tutorials: tutorials.map(({ steps: _steps, ...summary }) => summary),
    canFixBug: bug?.isFixed === false && state.recorder.hasFailures,
  };
}

function toSampleModel(state: SessionState, sample: Sample): SampleModel {
  const { target, groups, poisonInput } = sample;
  const { key, input } = state.peekSample(sample);
  const job = state.playground.settings.jobs?.find(({ name }) => name === target);
  return {
    kind: job ? 'job' : 'queue',
    target,
    queue: job ? commandQueueName(getQueueName(job)) : target,
    key,
    groups,
    input: JSON.stringify(input, undefined, 2),
    poisonInput: poisonInput === undefined ? undefined : JSON.stringify(poisonInput, undefined, 2),
  };
}
