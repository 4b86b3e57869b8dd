/*
 * Looks at dead letters before a purge deletes them, because a purge can't be undone. It refuses to select a message by
 * an age that we don't know, and warns of a message whose handler has submitted only a part of a list of jobs.
 */

import { fatal } from '../../../core/failures/failure.ts';
import { seconds } from '../../../core/time.ts';
import { isQueueOrConsumer } from '../catalog.ts';
import { formatCount } from '../format.ts';
import type { Call } from '../operation.ts';
import type { Source } from '../source.ts';
import { joinSentences, say, type Text } from '../text.ts';
import { warnOfUnfinishedList } from '../unfinished-lists.ts';
import {
  createBound,
  type DeadLetterSelection,
  selectsByFailureTime,
  visitDeadLetters,
} from './dead-letters.ts';
import { findQueue } from './find-queue.ts';
import type { DeadLetterView } from './views.ts';

/** How many dead letters we read for a preview, so that it takes only seconds. */
const maxInspected = 1_000;

/**
 * Reads the selected dead letters without removing them, and returns a warning for the preview of their purge. SQS may
 * hide some of them, and a script skips this, so the purge itself calls {@link requireKnownAge} too.
 *
 * @throws Failure `purge-age-unknown`
 */
export async function inspectBeforePurge(
  source: Source,
  selection: DeadLetterSelection,
  call: Call,
): Promise<Text | undefined> {
  // Only the handlers of queues and consumers record an unfinished list.
  const mayHaveLists = isQueueOrConsumer(await findQueue(source, selection.queue));
  if (!mayHaveLists && selection.until === undefined) return undefined;
  const letters: Pick<DeadLetterView, 'id' | 'hasUnfinishedList'>[] = [];
  await visitDeadLetters(
    source,
    { ...selection, limit: Math.min(selection.limit, maxInspected) },
    {
      bound: createBound(source, call, seconds(20)),
      async visit(letter) {
        requireKnownAge(letter, selection, 0);
        letters.push({ id: letter.id, hasUnfinishedList: letter.hasUnfinishedList });
        return 'keep';
      },
    },
  );
  return warnOfUnfinishedLetters(letters);
}

/**
 * Refuses to purge a message that SQS has moved because it was *sent* before `until`. It may have waited for a week in
 * a paused queue, and failed only a minute ago.
 *
 * @param deleted - how many dead letters the purge has deleted so far
 * @throws Failure `purge-age-unknown`
 */
export function requireKnownAge(
  { id, isMovedBySqs }: DeadLetterView,
  selection: DeadLetterSelection,
  deleted: number,
): void {
  if (!isMovedBySqs || selection.until === undefined || !selectsByFailureTime(selection)) return;
  const result =
    deleted === 0
      ? 'Nothing was deleted'
      : `The purge has stopped there, after deleting ${formatCount(deleted, 'other dead letter')}`;
  throw fatal(
    'purge-age-unknown',
    `--until can't tell when message ${id} failed, because SQS itself has moved it here, and records only when it was sent. ${result}. To delete only dead letters whose time is known, add --error with their error. To select by the time of sending, add --error received-too-often, which also deletes an old message that failed today`,
  );
}

export function warnOfUnfinishedLetters(
  letters: readonly Pick<DeadLetterView, 'id' | 'hasUnfinishedList'>[],
): Text | undefined {
  const [first, ...others] = letters.filter(({ hasUnfinishedList }) => hasUnfinishedList);
  if (first === undefined) return undefined;
  return joinSentences(
    warnOfUnfinishedList(say`The handler of the dead letter ${first.id}`),
    others.length > 0 &&
      say`The same is true of ${formatCount(others.length, 'other dead letter')}.`,
  );
}
