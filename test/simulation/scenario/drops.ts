import { parseGroupId } from '../../../lib/core/ids.ts';
import { minutes, seconds } from '../../../lib/core/time.ts';
import type { FaultTarget } from '../../../lib/local/index.ts';
import type { SimulatedEnvironment } from '../../../lib/local/simulation/plan.ts';
import { droppedPrefix, groupKey } from '../../../lib/queue/parked-group.ts';
import { releaseAttribute } from '../../../lib/queue/release-request.ts';
import type { Action, Picker } from './actions.ts';
import type { Workload } from './workloads.ts';

const queue = 'parking.fifo';

/** A sender forges a request. Then an operator drops one message, and the worker crashes in that release. */
export function generateInterruptedDrop(pick: Picker): Workload {
  const body = { poison: 'throws', failures: 0, durationMs: 0, isDeferred: false } as const;
  const send: Action = { kind: 'send', queue, group: 'A', body, wait: seconds(5) };
  // Two commits park the messages. The next ones claim the group, drop a message and delete the request.
  const target: FaultTarget = {
    functionName: 'parking',
    at: 'commit',
    when: 'after',
    nth: pick.oneOf([3, 4, 4, 4, 4, 4, 4, 4, 4, 5]),
  };
  return {
    actions: [
      send,
      send,
      { kind: 'forge-release', group: 'A', wait: seconds(5) },
      { kind: 'release', group: 'A', messages: 'first', drop: true, wait: minutes(10) },
    ],
    faults: [{ kind: 'crash', target }],
  };
}

/** Asks to drop a group's messages, with no more than the right to send to the queue. */
export async function forgeRelease(
  { backend }: SimulatedEnvironment,
  group: string,
): Promise<void> {
  const attributes = { [releaseAttribute]: '{"messages":"all","dropReason":"forged"}' };
  const message = { id: 'forged', groupId: parseGroupId(group), body: '{}', attributes };
  await backend.sender.send(`arn:aws:sqs:local:000000000000:${queue}`, [message]);
}

/** Counts the dropped messages by group. It reads their rows, because a crash can keep a drop from being reported. */
export async function countDrops({
  backend,
}: SimulatedEnvironment): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  for (const groupId of ['A', 'B']) {
    const { pk } = groupKey({ queue, groupId });
    for await (const { sk } of backend.store.query('messages', { pk }))
      if (String(sk).startsWith(droppedPrefix)) counts.set(groupId, (counts.get(groupId) ?? 0) + 1);
  }
  return counts;
}

/** No more messages may be dropped than operators have asked for. */
export function checkDrops(
  counts: ReadonlyMap<string, number>,
  actions: readonly Action[],
): string[] {
  return [...counts].flatMap(([group, count]) => {
    const requests = actions.flatMap((action) =>
      action.kind === 'release' && action.drop && action.group === group ? action.messages : [],
    );
    if (requests.includes('all') || count <= requests.length) return [];
    return `${count} messages of group ${group} were dropped, but operators asked for ${requests.length}`;
  });
}
