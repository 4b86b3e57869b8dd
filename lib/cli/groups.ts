import { findQueue } from '../aws/queues.ts';
import { queueNameFromArn } from '../batch/sqs-messages.ts';
import { permanent } from '../core/failure.ts';
import { toMessageGroupId } from '../core/ids.ts';
import { tables } from '../core/resources.ts';
import { elapsed, type Instant } from '../core/time.ts';
import { formatAge, formatCount } from '../operations/format.ts';
import type { Store } from '../ports/store.ts';
import {
  droppedPrefix,
  findGroupRowFailure,
  type GroupLocation,
  groupKey,
  type ParkedGroup,
  type ParkedMessage,
  parkedPrefix,
  parseParkedGroup,
  parseParkedMessage,
} from '../queue/parked-group.ts';
import { type ReleaseRequest, storeReleaseRequest } from '../queue/release-request.ts';
import {
  type Arguments,
  type CommandResult,
  defineCommand,
  dryRunOption,
  parseInteger,
  requireReason,
  type Shell,
} from './command.ts';
import { connect, type Deployment, deploymentOptions } from './deployment.ts';
import { formatTable, formatTime } from './format.ts';
import { scanRows } from './scan.ts';

const groupArguments: Arguments = {
  usage: 'QUEUE GROUP',
  help: "the queue's name, such as orders.fifo, and the id of the message group",
  min: 2,
  max: 2,
};

const releaseOptions = {
  first: { type: 'boolean', default: false, help: 'only the first message; the rest stay parked' },
  'dry-run': dryRunOption,
  ...deploymentOptions,
} as const;

export const groupsList = defineCommand({
  options: {
    queue: { type: 'string', value: 'NAME', help: 'only groups of this queue' },
    limit: { type: 'string', value: 'N', default: '100', help: 'stop after this many groups' },
    ...deploymentOptions,
  },
  notes: 'It scans the messages table until it has found enough groups, and reports the cost.',
  async run(shell, options) {
    const limit = parseInteger('--limit', options.limit);
    const deployment = await connect(shell, options);
    const groups = await scanParkedGroups(deployment, limit, options.queue);
    const oldestFirst = groups.toSorted((a, b) => a.parkedAt - b.parkedAt);
    deployment.printList(oldestFirst, formatGroups(oldestFirst, deployment.backend.clock.now()));
    return 'succeeded';
  },
});

export const groupsShow = defineCommand({
  arguments: groupArguments,
  options: {
    limit: { type: 'string', value: 'N', default: '100', help: 'show at most this many messages' },
    ...deploymentOptions,
  },
  async run(shell, options, args) {
    const limit = parseInteger('--limit', options.limit);
    const deployment = await connect(shell, options);
    const { store, clock } = deployment.backend;
    const { location, parked } = await findGroup(deployment, args);
    const found = await readMessages(store, groupKey(location).pk, limit + 1);
    if (found.length > limit)
      deployment.log(`showing only ${limit}. Raise --limit to see the others`);
    const messages = found.slice(0, limit);
    deployment.printResult(
      { ...location, parked: parked ?? null, messages },
      formatGroup(parked, messages, clock.now()),
    );
    return 'succeeded';
  },
});

export const groupsRelease = defineCommand({
  arguments: groupArguments,
  options: releaseOptions,
  notes: "The queue's own handler does the work. If a message fails again, the group stays parked.",
  async run(shell, options, args) {
    const release: ReleaseRequest = { messages: options.first ? 'first' : 'all' };
    return requestRelease(await connect(shell, options), args, release, options['dry-run']);
  },
});

export const groupsDrop = defineCommand({
  arguments: groupArguments,
  options: {
    reason: { type: 'string', value: 'TEXT', help: 'required; kept with each message for 36 days' },
    ...releaseOptions,
  },
  async run(shell, options, args) {
    const dropReason = requireReason(options.reason);
    const release: ReleaseRequest = { messages: options.first ? 'first' : 'all', dropReason };
    return requestRelease(await connect(shell, options), args, release, options['dry-run']);
  },
});

export function scanParkedGroups(
  shell: Shell,
  limit: number,
  queue?: string,
): Promise<readonly ParkedGroup[]> {
  const prefix = queue === undefined ? 'group#' : `group#${queue}#`;
  return scanRows(shell, { table: tables.messages, prefix }, limit, (row) => {
    const failure = row['sk'] === 'state' ? findGroupRowFailure(row) : undefined;
    if (failure === undefined) return parseParkedGroup(row);
    shell.log(failure.message);
    return undefined;
  });
}

/** Finds the group that the arguments name. `parked` is undefined if it is open. */
async function findGroup({ backend, env }: Deployment, args: readonly string[]) {
  const [queue = '', group = ''] = args;
  const { arn: queueArn } = await findQueue(queue, env);
  const location = { queue: queueNameFromArn(queueArn), groupId: toMessageGroupId(group) };
  const key = groupKey(location);
  const row = await backend.store.read(tables.messages, key);
  const failure = row && findGroupRowFailure({ ...key, ...row });
  if (failure !== undefined) throw failure;
  return { queueArn, location, parked: row && parseParkedGroup({ ...key, ...row }) };
}

/** A parked or dropped message without its body, which may contain personal data. */
export interface MessageView
  extends Pick<ParkedMessage, 'sequenceNumber' | 'messageId' | 'attempts' | 'parkedAt'> {
  readonly state: 'parked' | 'dropped';
  readonly dropReason?: string;
}

/** Reads the parked messages in order, and then the dropped ones. */
async function readMessages(store: Store, pk: string, limit: number): Promise<MessageView[]> {
  const messages: MessageView[] = [];
  for (const [state, prefix] of [
    ['parked', parkedPrefix],
    ['dropped', droppedPrefix],
  ] as const) {
    for await (const row of store.query(tables.messages, { pk, startAt: prefix, limit })) {
      const message = parseParkedMessage(row, prefix);
      if (message === undefined || messages.length === limit) break;
      const { sequenceNumber, messageId, attempts, parkedAt } = message;
      const reason = state === 'dropped' && { dropReason: String(row['dropReason']) };
      messages.push({ state, sequenceNumber, messageId, attempts, parkedAt, ...reason });
    }
  }
  return messages;
}

/** Stores the request and sends its message. The queue's handler carries it out in queue/release-group.ts. */
async function requestRelease(
  deployment: Deployment,
  args: readonly string[],
  release: ReleaseRequest,
  dryRun: boolean,
): Promise<CommandResult> {
  const { queueArn, location, parked } = await findGroup(deployment, args);
  if (parked === undefined) throw openGroupFailure(location);
  if (!dryRun) {
    const message = await storeReleaseRequest(deployment.backend, location, release);
    if (message === undefined) throw openGroupFailure(location);
    const [result] = await deployment.backend.sender.send(queueArn, [message]);
    if (result?.kind !== 'sent')
      throw new Error(`SQS did not accept the request: ${result?.reason}`);
  }
  deployment.printResult({ ...location, release, dryRun, parked }, [
    formatRelease(parked, release, dryRun),
  ]);
  return 'succeeded';
}

const openGroupFailure = ({ groupId, queue }: GroupLocation) =>
  permanent('group-open', `group ${groupId} of ${queue} is not parked`);

export function formatGroups(groups: readonly ParkedGroup[], now: Instant): readonly string[] {
  if (groups.length === 0) return ['no parked groups'];
  return formatTable(
    groups.map((group) => ({
      queue: group.queue,
      group: group.groupId,
      messages: group.parkedCount,
      'parked for': formatAge(elapsed(group.parkedAt, now)),
      code: group.code,
      reason: group.reason,
    })),
  );
}

export function formatGroup(
  parked: ParkedGroup | undefined,
  messages: readonly MessageView[],
  now: Instant,
): readonly string[] {
  const summary =
    parked === undefined
      ? ['the group is open, so its messages are processed as they arrive']
      : [
          `parked with ${formatCount(parked.parkedCount, 'message')} since ${formatTime(parked.parkedAt, now)}`,
          `${parked.code}: ${parked.reason}`,
        ];
  if (messages.length === 0) return summary;
  const rows = messages.map((message) => ({
    message: message.messageId,
    'sequence number': message.sequenceNumber,
    state: message.state,
    attempts: message.attempts,
    'parked at': formatTime(message.parkedAt, now),
    'drop reason': message.dropReason,
  }));
  return [...summary, '', ...formatTable(rows)];
}

function formatRelease(group: ParkedGroup, release: ReleaseRequest, dryRun: boolean): string {
  const action = release.dropReason === undefined ? 'release' : 'drop';
  const count = formatCount(group.parkedCount, 'message');
  const messages = release.messages === 'first' ? `the first of ${count}` : count;
  return `${dryRun ? 'would send' : 'sent'} a request to ${action} ${messages} of group ${group.groupId}`;
}
