import { type Failure, fatal } from '../../core/failures/failure.ts';
import type { Text } from './text.ts';

/** A part of a list. A page can be short, or even empty, although more pages follow. */
export interface Page<Item> {
  readonly items: readonly Item[];
  /** Pass this as `after` to read the next page. It is `undefined` on the last page. */
  readonly next: string | undefined;
  /** Why the list may leave out items that no later page has either, and how to reach them. One sentence each. */
  readonly incomplete: readonly Text[];
}

/** Creates the error for an `after` that is no `next` of its list, for example because the list has changed. */
export function refusePage(after: string | undefined): Failure {
  return fatal(
    'page-invalid',
    `this list has no page after ${JSON.stringify(after)}. Open its first page again`,
  );
}

/** Reads one page after the other, for as long as the caller continues. */
export async function* readPages<Data extends Page<unknown>>(
  readPage: (after: string | undefined) => Promise<Data>,
): AsyncGenerator<Data> {
  let after: string | undefined;
  do {
    const page = await readPage(after);
    yield page;
    after = page.next;
  } while (after !== undefined);
}
