import type { ComponentChildren } from 'preact';
import { formatNumber } from '../../../operations/format.ts';
import type { ReadResult } from '../../../operations/read-result.ts';
import { formatResultCount } from '../format.ts';
import { Banner } from './banner.tsx';
import type { Tone } from './looks.ts';
import type { Column } from './table.tsx';

interface ListProps<Item> {
  readonly result: ReadResult<readonly Item[]>;
  /** Follows the words "Could not read". */
  readonly subject: string;
  /** Shown only if everything was read, and there is nothing. */
  readonly empty: string;
  /** Shown if the list is cut off. @default a sentence with its length */
  readonly more?: string;
  readonly children: (items: readonly Item[]) => ComponentChildren;
}

/** Shows a list, and says so if it could not be read or has more items. */
export function ResultList<Item>({ result, subject, empty, more, children }: ListProps<Item>) {
  if (result.kind === 'failed') return <Unreadable subject={subject} reason={result.reason} />;
  const { length } = result.value;
  return (
    <>
      {length > 0 && children(result.value)}
      {result.kind === 'read' && length === 0 && <p class="note">{empty}</p>}
      {result.kind === 'cut-off' && (
        <p class="note">
          {length > 0
            ? (more ?? `There may be more than these ${formatNumber(length)}.`)
            : `Only a part of ${subject} was read.`}
        </p>
      )}
    </>
  );
}

export function Unreadable({ subject, reason }: { subject: string; reason: string }) {
  return (
    <Banner tone="amber">
      Could not read {subject}: {reason}
    </Banner>
  );
}

/** Any number but 0 gets the `tone`. The value `null` means that there is nothing to count. */
function Count({ result, tone }: { result: ReadResult<number | null>; tone: Tone | undefined }) {
  if (result.kind === 'failed')
    return (
      <span class="amber" title={result.reason}>
        not read
      </span>
    );
  if (!result.value) return <span class="grey">{result.value ?? '–'}</span>;
  const text = formatResultCount(result.value, result.kind);
  return tone ? <b class={tone}>{text}</b> : <span>{text}</span>;
}

/** A column of a table that shows a {@link Count} for each row. */
export function createCountColumn<Row>(
  title: string,
  getCount: (row: Row) => ReadResult<number | null>,
  tone?: Tone,
): Column<Row> {
  return { title, class: 'number', render: (row) => <Count result={getCount(row)} tone={tone} /> };
}
