// Lists dead letters. Never do that in a polling loop, because it hides them from other readers for a moment.

import type { SQSRecord } from 'aws-lambda';
import { seconds } from '../../../core/time.ts';
import { compareUtf8 } from '../../../core/values/compare-utf8.ts';
import { halfwayHint } from '../../../jobs/submit/same-job.ts';
import type { Call } from '../operation.ts';
import type { Page } from '../page.ts';
import type { Source } from '../source.ts';
import type { Text } from '../text.ts';
import { unfinishedMessageWarning } from '../unfinished-lists.ts';
import { describeOtherQueues, explainOmissions } from './dead-letter-notes.ts';
import {
  createBound,
  type DeadLetterFilters,
  toSelection,
  visitDeadLetters,
} from './dead-letters.ts';
import type { DeadLetterView, ListedDeadLetter } from './views.ts';

export interface DeadLetterPage extends Page<ListedDeadLetter> {
  /** How many matching dead letters were read, including those of the other pages. */
  readonly matched: number;
  /** About how many dead letters were not read, although they may match. */
  readonly unread: number;
  /** If other queues share the dead-letter queue, this says whose messages were left out. */
  readonly note: Text | undefined;
}

/** Keeps a list small, because each body can be as large as 1 MiB. */
const maxBodyLength = 500;

/**
 * SQS has no cursor, and delivers the groups in a different order each time. So for each page of the console, we read as
 * much of the queue as the bound allows, sort it with the oldest first, and return `limit` dead letters. The command line
 * needs no pages, so it stops reading at `limit`.
 */
export async function listDeadLetters(
  source: Source,
  { after = '', ...filters }: DeadLetterFilters & { readonly after?: string | undefined },
  call: Call,
): Promise<DeadLetterPage> {
  const isPaged = call.caller === 'console';
  const { limit, ...selected } = toSelection(source, filters);
  const selection = { ...selected, limit: isPaged ? Infinity : limit };
  const found: { position: string; letter: ListedDeadLetter }[] = [];
  const visit = await visitDeadLetters(source, selection, {
    bound: createBound(source, call, seconds(20)),
    onProgress: call.onProgress,
    async visit(letter, record) {
      const position = findPosition(letter, record);
      if (position > after)
        found.push({ position, letter: toListed(letter, filters.id !== undefined) });
      return 'keep';
    },
  });
  if (isPaged) found.sort((a, b) => compareUtf8(a.position, b.position));
  return {
    items: found.slice(0, limit).map(({ letter }) => letter),
    next: found.length > limit ? found[limit - 1]?.position : undefined,
    incomplete: explainOmissions(visit, selection, call),
    matched: visit.matched,
    unread: visit.stop === undefined ? 0 : visit.unseen,
    note: describeOtherQueues(visit),
  };
}

/** The sequence number keeps a group's dead letters of the same millisecond in their order. */
function findPosition({ failedAt, id }: DeadLetterView, { attributes }: SQSRecord): string {
  return `${String(failedAt).padStart(16, '0')}-${attributes.SequenceNumber ?? ''}-${id}`;
}

function toListed(letter: DeadLetterView, isWhole: boolean): ListedDeadLetter {
  // The error of a conflict already has the warning's advice.
  const needsWarning = letter.hasUnfinishedList && !letter.reason.includes(halfwayHint);
  const isBodyCut = !isWhole && letter.body.length > maxBodyLength;
  // V8 keeps the whole string in memory for as long as a slice of it exists, so we copy the slice.
  const body = isBodyCut ? structuredClone(letter.body.slice(0, maxBodyLength)) : letter.body;
  return {
    ...letter,
    body,
    isBodyCut,
    warning: needsWarning ? unfinishedMessageWarning : undefined,
  };
}
