/** Items that are read page by page. Loop over them with `for await`, and stop when you have enough. */
export interface Cursor<Item> extends AsyncIterable<Item> {
  /** Reads all items into memory. */
  toArray(): Promise<Item[]>;
}

/** Each loop over the cursor calls `read` again. */
export function createCursor<Item>(read: () => AsyncGenerator<Item>): Cursor<Item> {
  return {
    [Symbol.asyncIterator]: read,
    async toArray() {
      const items: Item[] = [];
      for await (const item of read()) items.push(item);
      return items;
    },
  };
}
