import type { Failure } from '../core/failure.ts';
import { durations, tables } from '../core/resources.ts';
import { type Instant, timeToLive } from '../core/time.ts';
import type { Write } from '../ports/store.ts';
import {
  buildUpdateGroupWrite,
  droppedPrefix,
  failureFields,
  type GroupState,
  type ParkedMessage,
  parkedListKey,
  parkedMessageKey,
} from './parked-group.ts';

/** Builds the write that claims a parked group. From then on, an older release can't change it. */
export const buildClaimGroupWrite = (group: GroupState): Write =>
  buildUpdateGroupWrite(group, { set: { epoch: group.epoch + 1 } });

/** Builds the write that changes the reason why a group is parked. */
export const buildUpdateReasonWrite = (group: GroupState, failure: Failure): Write =>
  buildUpdateGroupWrite(group, { set: failureFields(failure) });

export const buildSetAttemptsWrite = (
  group: GroupState,
  parkedMessage: ParkedMessage,
  attempts: number,
): Write => ({
  table: tables.messages,
  key: parkedMessageKey(group, parkedMessage),
  when: [{ kind: 'present', guard: 'parked-row' }],
  kind: 'update',
  set: { attempts },
});

/** These writes are committed together with the handler's own writes. */
export const buildRemoveMessageWrites = (
  group: GroupState,
  parkedMessage: ParkedMessage,
): readonly Write[] => [
  {
    table: tables.messages,
    key: parkedMessageKey(group, parkedMessage),
    when: [{ kind: 'present', guard: 'parked-row' }],
    kind: 'delete',
  },
  buildUpdateGroupWrite(group, { add: { parkedCount: -1 } }),
];

interface DroppedMessage extends ParkedMessage {
  readonly dropReason: string;
  readonly droppedAt: Instant;
}

/** Builds the writes that remove a message from its group, and keep it for 36 days with the reason. */
export const buildDropMessageWrites = (
  group: GroupState,
  droppedMessage: DroppedMessage,
): readonly Write[] => [
  ...buildRemoveMessageWrites(group, droppedMessage),
  {
    table: tables.messages,
    key: parkedMessageKey(group, droppedMessage, droppedPrefix),
    when: [],
    kind: 'put',
    fields: {
      ...droppedMessage,
      ttl: timeToLive(droppedMessage.droppedAt, durations.recordRetention),
    },
  },
];

/** Builds the writes that reopen a group and take it off the list. They are refused while messages are parked. */
export function buildReopenGroupWrites(group: GroupState, now: Instant): readonly [Write, Write] {
  const ttl = timeToLive(now, durations.recordRetention);
  const update = buildUpdateGroupWrite(group, {
    set: { state: 'open', epoch: group.epoch + 1, ttl },
    remove: ['code', 'reason', 'parkedAt'],
  });
  const reopening: Write = {
    ...update,
    when: [
      ...update.when,
      { kind: 'equals', field: 'parkedCount', value: 0, guard: 'group-empty' },
    ],
  };
  return [
    reopening,
    { table: tables.messages, key: parkedListKey(group), when: [], kind: 'delete' },
  ];
}
