import { formatError } from './format.ts';

/**
 * A part of a page that is read on its own. If that fails, the other parts are still shown, and this one never looks
 * empty. `cut-off` means that there is more than `value` has, so a count of 100 is shown as "100+".
 */
export type Section<Value> =
  | { readonly kind: 'read' | 'cut-off'; readonly value: Value }
  | { readonly kind: 'failed'; readonly reason: string };

/** A section that could be read. */
export type Found<Value> = Section<Value> & { readonly kind: 'read' | 'cut-off' };

/** Turns an error of `read` into a failed section. */
export async function readSection<Value>(
  read: () => Promise<Section<Value>>,
): Promise<Section<Value>> {
  try {
    return await read();
  } catch (error) {
    return { kind: 'failed', reason: formatError(error) };
  }
}

/** Wraps a value that was read as a section. */
export function found<Value>(value: Value, isCutOff = false): Found<Value> {
  return { kind: isCutOff ? 'cut-off' : 'read', value };
}

/** Keeps the first `limit` items. Read one more than that, so that it is known whether there are others. */
export function cutOff<Item>(items: readonly Item[], limit: number): Found<readonly Item[]> {
  return found(items.slice(0, limit), items.length > limit);
}

export function mapSection<From, To>(
  section: Section<From>,
  map: (value: From) => To,
): Section<To> {
  return section.kind === 'failed' ? section : { kind: section.kind, value: map(section.value) };
}

/** Joins lists that belong together. The result has failed, or is cut off, if any of them is. */
export function joinSections<Item>(
  sections: readonly Section<readonly Item[]>[],
): Section<readonly Item[]> {
  const isCutOff = sections.some(({ kind }) => kind === 'cut-off');
  return (
    sections.find(({ kind }) => kind === 'failed') ?? found(sections.flatMap(listItems), isCutOff)
  );
}

/** Returns no items for a section that has failed, so the caller must report that failure itself. */
export function listItems<Item>(section: Section<readonly Item[]>): readonly Item[] {
  return section.kind === 'failed' ? [] : section.value;
}

/** Returns undefined for a section that has failed, so the caller must report that failure itself. */
export function getValue<Value>(section: Section<Value>): Value | undefined {
  return section.kind === 'failed' ? undefined : section.value;
}

export const countItems = (section: Section<readonly unknown[]>): Section<number> =>
  mapSection(section, ({ length }) => length);
