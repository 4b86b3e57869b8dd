// Tells the operator what a list, a redrive or a purge of dead letters has left alone, or may have missed.

import { assertNever } from '../../../core/assert-never.ts';
import { formatCount } from '../format.ts';
import type { Call } from '../operation.ts';
import { say, type Text } from '../text.ts';
import {
  type DeadLetterSelection,
  maxPassedOver,
  selectsByFailureTime,
  type Visit,
} from './dead-letters.ts';

export function describeOtherQueues({ otherQueues }: Visit): Text | undefined {
  if (otherQueues.size === 0) return undefined;
  return say`The dead-letter queue also has messages from ${[...otherQueues].sort().join(', ')}, which were left alone.`;
}

/** Says why more dead letters may match than the visit has found, and how to reach them. */
export function explainOmissions(
  visit: Visit,
  selection: DeadLetterSelection,
  { caller }: Call,
): readonly Text[] {
  const isConsole = caller === 'console';
  const notes: string[] = [];
  if (visit.undated > 0 && selectsByFailureTime(selection))
    notes.push(
      `the time filter may be wrong for ${formatCount(visit.undated, 'dead letter')} that SQS itself has moved, because SQS records only when a message was sent. To see all such messages, list them with ${isConsole ? 'the error' : '--error'} received-too-often and no time`,
    );
  if (visit.stop !== undefined) notes.push(explainStop(visit.stop, visit, selection, isConsole));
  // The console shows whole sentences, whereas the command line prints its remarks without a capital and a full stop.
  return notes.map((note) => [
    isConsole ? `${note.charAt(0).toUpperCase()}${note.slice(1)}.` : note,
  ]);
}

function explainStop(
  stop: NonNullable<Visit['stop']>,
  { count, matched, unseen, otherQueues }: Visit,
  { group }: DeadLetterSelection,
  isConsole: boolean,
): string {
  // With a filter by group, removing the dead letters of other groups would not help.
  const remedy =
    group === undefined
      ? 'To reach the later dead letters of a group, first redrive or purge the earlier ones'
      : 'Only if this group has more than ten, first redrive or purge its earlier ones';
  switch (stop) {
    case 'hidden':
      return `the queue has about ${formatCount(count, 'dead letter')}, but SQS did not return them all, so more may match. SQS shows at most ten of each group, and none that somebody else is listing. ${remedy}${otherQueues.size > 0 ? ". If those came from another queue, do that under that queue's name" : ''}`;
    case 'limit':
      return `stopped at ${isConsole ? 'the limit of' : '--limit'} ${matched}, so more dead letters may match. Raise it to include them`;
    case 'passed-over':
      return `the command stopped after skipping ${maxPassedOver} dead letters, so more may match. To reach the rest, first redrive some of the other dead letters`;
    case 'bound':
      return `the console limits the work of one request, and has stopped ${unseen > 0 ? `with about ${formatCount(unseen, 'dead letter')} unread` : 'before the end of the queue'}, so more may match. To reach them, repeat a redrive or a purge, or use "lanekeeper dead-letters" in your terminal, which reads further`;
    default:
      return assertNever(stop);
  }
}
