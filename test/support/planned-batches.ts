import * as fc from 'fast-check';
import { minutes, type QueueContext } from 'lanekeeper';

type Answer = ReturnType<QueueContext['retryLater']>;

type End = 'done' | 'throw' | 'later' | 'false';

/** A message of a batch, and how its handler ends. */
export interface PlannedMessage {
  readonly name: string;
  readonly end: End;
}

export const ends: Record<End, (context: QueueContext) => Answer> = {
  done: () => undefined,
  later: ({ retryLater }) => retryLater({ after: minutes(1) }),
  false: () => false as never,
  throw: () => {
    throw new Error('no');
  },
};

const end = fc.oneof(
  { weight: 4, arbitrary: fc.constant<End>('done') },
  { weight: 2, arbitrary: fc.constantFrom<End>('throw', 'later', 'false') },
);

/** Up to ten messages of up to four groups, in any order. They are numbered within their group. */
export const plans = fc
  .array(fc.record({ group: fc.constantFrom('A', 'B', 'C', 'D'), end }), { maxLength: 10 })
  .map((all) => {
    const count: Record<string, number> = {};
    return all.map(({ group, end }): PlannedMessage => {
      count[group] = (count[group] ?? 0) + 1;
      return { name: group + count[group], end };
    });
  });

export const groupOf = (name: string): string => name.slice(0, 1);
export const isInGroup = (group: string) => (name: string) => groupOf(name) === group;
export const groupsOf = (plan: readonly PlannedMessage[]) => [
  ...new Set(plan.map(({ name }) => groupOf(name))),
];
