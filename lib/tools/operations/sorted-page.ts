import type { Page } from './page.ts';

/**
 * Cuts a page out of a list that is all in memory. Its `next` is the sort key of its last item, and not a position, so
 * the next page skips nothing if earlier items have left the list meanwhile.
 *
 * @param getKey - returns an item's sort key, which must be unique
 */
export function takeSortedPage<Item>(
  all: readonly Item[],
  getKey: (item: Item) => string,
  { after = '', size }: { readonly after?: string | undefined; readonly size: number },
): Omit<Page<Item>, 'incomplete'> & { readonly later: readonly Item[] } {
  const sorted = all
    .filter((item) => getKey(item) > after)
    .sort((a, b) => (getKey(a) < getKey(b) ? -1 : 1));
  const [items, later] = [sorted.slice(0, size), sorted.slice(size)];
  const last = items.at(-1);
  return { items, later, next: last !== undefined && later.length > 0 ? getKey(last) : undefined };
}
