/*
 * Decides which group of a batch runs next, if the batch has more groups than may run in parallel. We choose the group
 * whose next message is the *oldest*, which here means the earliest in the batch.
 *
 * This matters for a batch from a Kinesis or DynamoDB stream, because Lambda repeats such a batch from its first
 * unfinished message. Suppose that the batch is A1, B1, A2, A3, and that only one group may run at a time. If we ran
 * all of group A first, and the time ran out before B1, Lambda would repeat A2 and A3 although they have finished.
 */

import { countLeading } from '../core/lists.ts';
import type { Batch } from './run-batch.ts';

/** Messages that must run one after another. */
export type Group<M> = [M, ...M[]];

/** The groups that are waiting to run, sorted so that the group with the oldest message comes first. */
export class WaitingGroups<M> {
  readonly #groups: Group<M>[];
  readonly #positions: ReadonlyMap<M, number>;

  constructor(batch: Batch<M>) {
    this.#groups = splitIntoGroups(batch);
    this.#positions = new Map(batch.messages.map((message, position) => [message, position]));
  }

  get size(): number {
    return this.#groups.length;
  }

  takeOldest(): Group<M> | undefined {
    return this.#groups.shift();
  }

  takeAll(): readonly Group<M>[] {
    return this.#groups.splice(0);
  }

  /** Inserts a group at its sorted place. We use a binary search, because a batch can have thousands of groups. */
  add(group: Group<M>): void {
    const place = countLeading(this.#groups, (other) => this.#isOlder(other, group));
    this.#groups.splice(place, 0, group);
  }

  hasOlderThan(group: Group<M>): boolean {
    const [oldest] = this.#groups;
    return oldest !== undefined && this.#isOlder(oldest, group);
  }

  #isOlder([a]: Group<M>, [b]: Group<M>): boolean {
    return Number(this.#positions.get(a)) < Number(this.#positions.get(b));
  }
}

/** Groups the messages by `orderKey`, and keeps their order. A message without a key is a group of its own. */
export function splitIntoGroups<M>({ messages, orderKey }: Batch<M>): Group<M>[] {
  const groups = Map.groupBy(messages, (message) => orderKey(message) ?? message);
  // The type of `Map.groupBy` doesn't say that no group is empty.
  return [...groups.values()] as Group<M>[];
}
