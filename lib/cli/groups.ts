import { elapsed, type Instant } from '../core/time.ts';
import { formatAge, formatCount } from '../operations/format.ts';
import { findQueue } from '../operations/queues/find-queue.ts';
import {
  listParkedGroupsWithReasons,
  type ParkedGroupWithReason,
  readParkedGroupData,
} from '../operations/queues/parked-groups.ts';
import type { ParkedMessageView } from '../operations/queues/views.ts';
import {
  type Arguments,
  defineCommand,
  dryRunOption,
  parseInteger,
  requireReason,
} from './command.ts';
import { connect, deploymentOptions } from './deployment.ts';
import { usageError } from './errors.ts';
import { formatTable, formatTime } from './format.ts';
import { runQueueAction } from './queue-action.ts';

const groupArguments: Arguments = {
  usage: 'QUEUE GROUP',
  help: "the queue's name, and the id of the message group",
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
    limit: { type: 'string', value: 'N', default: '100', help: 'at most this many of each queue' },
    ...deploymentOptions,
  },
  async run(shell, options) {
    const limit = parseInteger('--limit', options.limit);
    const { source, printList } = await connect(shell, options);
    const queues = options.queue ? [await findQueue(source, options.queue)] : source.catalog.queues;
    if (queues.length === 0)
      throw usageError('the deployment names no queue, so pass --queue NAME');
    const groups: ParkedGroupWithReason[] = [];
    for (const queue of queues) {
      shell.progress.setDetail(() => `reading ${queue.name}`);
      const { kind, value } = await listParkedGroupsWithReasons(source, queue, limit);
      groups.push(...value);
      if (kind === 'cut-off')
        shell.log(`${queue.name} has more than ${limit}. Raise --limit to include the others`);
    }
    groups.sort((a, b) => a.parkedAt - b.parkedAt);
    printList(groups, formatGroups(groups, source.backend.clock.now()));
    return 'succeeded';
  },
});

export const groupsShow = defineCommand({
  arguments: groupArguments,
  options: {
    limit: { type: 'string', value: 'N', default: '100', help: 'show at most this many messages' },
    ...deploymentOptions,
  },
  async run(shell, options, [queue = '', group = '']) {
    const limit = parseInteger('--limit', options.limit);
    const { source, printResult } = await connect(shell, options);
    const data = await readParkedGroupData(source, { queue, group, limit });
    if (data.messages.kind === 'cut-off')
      shell.log(`showing only ${limit}. Raise --limit to see the others`);
    // A body may contain personal data.
    const messages = data.messages.value.map(({ body: _, ...message }) => message);
    printResult(
      { queue, group, parked: data.parked ?? null, messages },
      formatGroup(data.parked, messages, source.backend.clock.now()),
    );
    return 'succeeded';
  },
});

export const groupsRelease = defineCommand({
  arguments: groupArguments,
  options: releaseOptions,
  notes: "The queue's own handler does the work. If a message fails again, the group stays parked.",
  async run(shell, options, [queue = '', group = '']) {
    const messages = options.first ? 'first' : 'all';
    const action = { kind: 'release', queue, group, messages } as const;
    return runQueueAction(await connect(shell, options), action, options['dry-run']);
  },
});

export const groupsDrop = defineCommand({
  arguments: groupArguments,
  options: {
    reason: { type: 'string', value: 'TEXT', help: 'required; kept with each message for 36 days' },
    ...releaseOptions,
  },
  async run(shell, options, [queue = '', group = '']) {
    const reason = requireReason(options.reason);
    const messages = options.first ? 'first' : 'all';
    const action = { kind: 'drop', queue, group, messages, reason } as const;
    return runQueueAction(await connect(shell, options), action, options['dry-run']);
  },
});

export function formatGroups(
  groups: readonly ParkedGroupWithReason[],
  now: Instant,
): readonly string[] {
  if (groups.length === 0) return ['no parked groups'];
  return formatTable(
    groups.map(({ queue, group, messages, parkedAt, code, reason }) => ({
      queue,
      group,
      messages,
      'parked for': formatAge(elapsed(parkedAt, now)),
      code,
      reason,
    })),
  );
}

export function formatGroup(
  parked: ParkedGroupWithReason | undefined,
  messages: readonly ParkedMessageView[],
  now: Instant,
): readonly string[] {
  const summary =
    parked === undefined
      ? ['the group is open, so its messages are processed as they arrive']
      : [
          `parked with ${formatCount(parked.messages, 'message')} since ${formatTime(parked.parkedAt, now)}`,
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
