import { countLeading, groupBy } from '../core/lists.ts';
import type { Batch } from './run-batch.ts';

/** Messages that must run one after another. */
export type Group<M> = [M, ...M[]];

/**
 * The groups of a batch that are not running, ordered by the age of their next messages.
 *
 * The oldest message runs first, because a stream resumes at its first unfinished record. If ten keys ran to their end
 * while the eleventh record waited, and time then ran out, Lambda would deliver nearly all of that work again.
 */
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

  /** Finds the group's place by binary search, since a stream's batch can have thousands of keys. */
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

/** Each group keeps the order of the batch. Its messages need not be adjacent there. */
export function splitIntoGroups<M>({ messages, orderKey }: Batch<M>): Group<M>[] {
  return [...groupBy(messages, (message) => orderKey(message) ?? message).values()];
}
