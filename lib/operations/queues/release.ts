import { permanent, transient } from '../../core/failure.ts';
import { sha256, toMessageGroupId } from '../../core/ids.ts';
import { storeReleaseRequest } from '../../queue/release-request.ts';
import { formatCommand, type Outcome, type Preview } from '../action.ts';
import { formatCount } from '../format.ts';
import type { CatalogQueue, Source } from '../source.ts';
import { say, type Text } from '../text.ts';
import { findQueue } from './find-queue.ts';
import { locateGroup, readParkedGroup } from './parked-groups.ts';
import type { GroupAction, ParkedGroupView } from './views.ts';

/** A group to which the action applies, or the reason why it doesn't. */
type GroupLookup =
  | { readonly kind: 'possible'; readonly queue: CatalogQueue; readonly parked: ParkedGroupView }
  | (Outcome & { readonly kind: 'stale' | 'refused' });

export async function previewGroupAction(source: Source, action: GroupAction): Promise<Preview> {
  const { kind, queue, group, messages, reason } = action;
  const lookup = await lookUpGroup(source, action);
  const button = kind === 'drop' ? 'Drop' : 'Release';
  const subject =
    lookup.kind === 'possible' ? describeMessages(lookup.parked, action) : `group ${group}`;
  const options = { first: messages === 'first', reason: kind === 'drop' && (reason || 'REASON') };
  return {
    title: `${button} ${subject}?`,
    button,
    effects: lookup.kind === 'possible' ? listEffects(lookup.parked, action) : [lookup.message],
    isPossible: lookup.kind === 'possible',
    confirmation: kind === 'drop' ? source.name : undefined,
    command: formatCommand(source, `groups ${kind}`, [queue, group], options),
  };
}

/**
 * Asks the queue's own handler to release or drop parked messages, which it does in queue/release-group.ts.
 *
 * A second click can arrive before or after the handler has begun. Before, its request has the same id as the first,
 * so only one of them runs. After, the group has a new version, and the click is refused as stale.
 *
 * @throws Failure `queue-unknown`, `reason-missing`, `group-malformed` or `release-unsent`
 */
export async function applyGroupAction(source: Source, action: GroupAction): Promise<Outcome> {
  const { backend, queues } = source;
  const { kind, messages, reason = '' } = action;
  if (kind === 'drop' && reason === '')
    throw permanent('reason-missing', "give a reason for the drop, because it can't be undone");
  const lookup = await lookUpGroup(source, action);
  if (lookup.kind !== 'possible') return lookup;

  const { queue, parked } = lookup;
  const { arn } = await queues.describe(queue.address);
  const hash = sha256([parked.group, parked.version, kind, messages].join(' '));
  const message = await storeReleaseRequest(
    backend,
    locateGroup(queue, parked.group),
    { messages, ...(kind === 'drop' && { dropReason: reason }) },
    hash.slice(0, 26).toUpperCase(),
  );
  if (message === undefined) return refuseOpenGroup(action);
  const [result] = await backend.sender.send(arn, [message]);
  if (result?.kind !== 'sent')
    throw transient('release-unsent', `SQS did not accept the request: ${result?.reason}`);
  return {
    kind: 'done',
    message: say`Sent a request to ${kind} ${describeMessages(parked, action)}.`,
  };
}

async function lookUpGroup(source: Source, action: GroupAction): Promise<GroupLookup> {
  const queue = await findQueue(source, action.queue);
  const parked = await readParkedGroup(source.backend.store, queue, toMessageGroupId(action.group));
  if (parked === undefined) return refuseOpenGroup(action);
  if (action.version === undefined || action.version === parked.version)
    return { kind: 'possible', queue, parked };
  const message = say`Somebody has released the group ${action.group} since the page showed it. Look at it again.`;
  return { kind: 'stale', message };
}

function refuseOpenGroup({ queue, group, version }: GroupAction): GroupLookup & Outcome {
  const message = say`The group ${group} of ${queue} is not parked.`;
  return { kind: version === undefined ? 'refused' : 'stale', message };
}

function describeMessages({ group, messages }: ParkedGroupView, action: GroupAction): string {
  const first = action.messages === 'first' ? 'the first of ' : '';
  return `${first}${formatCount(messages, 'message')} of group ${group}`;
}

function listEffects({ queue, messages: count }: ParkedGroupView, action: GroupAction): Text[] {
  const isAll = action.messages === 'all';
  const subject = isAll ? formatCount(count, 'message') : 'the first message';
  const afterwards =
    isAll || count === 1
      ? say`Then the group is open, and its new messages are processed as they arrive.`
      : say`The group stays parked, with ${formatCount(count - 1, 'message')}.`;
  if (action.kind === 'release')
    return [
      say`The handler of ${queue} gets ${subject} again${isAll && count > 1 && ', in order'}.`,
      afterwards,
      say`If a message fails again, the group stays parked.`,
    ];
  return [
    say`The handler of ${queue} never gets ${subject}${isAll && ', nor any that reaches the group before this request'}. This can't be undone.`,
    say`Each dropped message is kept with your reason for 36 days.`,
    afterwards,
  ];
}
