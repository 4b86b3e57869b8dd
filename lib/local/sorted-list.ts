import { countLeading } from '../core/lists.ts';

const maxChunkLength = 512;

/** Keeps items sorted. They are stored in short chunks, so adding or deleting one moves only its neighbours. */
export class SortedList<Item> {
  size = 0;
  readonly #compare: (a: Item, b: Item) => number;
  /** No chunk is empty. */
  readonly #chunks: Item[][] = [];

  /** `compare` must return 0 only for the same item, and an item must keep its rank while it is in the list. */
  constructor(compare: (a: Item, b: Item) => number) {
    this.#compare = compare;
  }

  first(): Item | undefined {
    return this.#chunks[0]?.[0];
  }

  add(item: Item): void {
    const { chunk, chunkIndex, index } = this.#locate((other) => this.#compare(other, item) < 0);
    if (this.size === 0) this.#chunks.push(chunk);
    chunk.splice(index, 0, item);
    this.size += 1;
    if (chunk.length > maxChunkLength)
      this.#chunks.splice(chunkIndex + 1, 0, chunk.splice(maxChunkLength / 2));
  }

  /** Does nothing if the item is not in the list. */
  delete(item: Item): void {
    const { chunk, chunkIndex, index } = this.#locate((other) => this.#compare(other, item) < 0);
    const found = chunk[index];
    if (found === undefined || this.#compare(found, item) !== 0) return;
    chunk.splice(index, 1);
    this.size -= 1;
    if (chunk.length === 0) this.#chunks.splice(chunkIndex, 1);
  }

  /** Skips the lowest items, for which `isSkipped` holds, and yields the rest. Don't change the list meanwhile. */
  *ascend(isSkipped: (item: Item) => boolean): Generator<Item> {
    const { chunk, chunkIndex, index } = this.#locate(isSkipped);
    yield* chunk.slice(index);
    for (let i = chunkIndex + 1; i < this.#chunks.length; i++) yield* this.#chunks[i] ?? [];
  }

  /** Like {@link ascend}, but from the highest item down. */
  *descend(isSkipped: (item: Item) => boolean): Generator<Item> {
    const { chunk, chunkIndex, index } = this.#locate((item) => !isSkipped(item));
    yield* chunk.slice(0, index).reverse();
    for (let i = chunkIndex - 1; i >= 0; i--) yield* this.#chunks[i]?.toReversed() ?? [];
  }

  /** Finds the first item for which `isBefore` doesn't hold, or else the end of the last chunk. */
  #locate(isBefore: (item: Item) => boolean) {
    const chunksBefore = countLeading(this.#chunks, (chunk) => isBefore(chunk.at(-1) as Item));
    const chunkIndex = Math.max(0, Math.min(chunksBefore, this.#chunks.length - 1));
    const chunk = this.#chunks[chunkIndex] ?? [];
    return { chunk, chunkIndex, index: countLeading(chunk, isBefore) };
  }
}
