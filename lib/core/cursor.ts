/**
 * A list of items that is fetched page by page while you read it. Loop over it with `for await`, and leave the loop
 * when you have enough items.
 */
export interface Cursor<Item> extends AsyncIterable<Item> {
  /** Fetches all the items, and returns them in one array, so they must fit into memory. */
  toArray(): Promise<Item[]>;
}

/** Each loop over the cursor calls `read` again. */
export function createCursor<Item>(read: () => AsyncGenerator<Item>): Cursor<Item> {
  return {
    [Symbol.asyncIterator]: read,
    async toArray() {
      // On Node.js 22, `Array.fromAsync` would lose the caller's `AsyncLocalStorage` context after the first item.
      const items: Item[] = [];
      for await (const item of read()) items.push(item);
      return items;
    },
  };
}
