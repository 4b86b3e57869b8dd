/*
 * Lets an operator retry or skip a failing message. To *retry* a message, we make it visible early. To *skip* a message,
 * we mark its row before we make it visible. The mark tells the handler to move the message to the dead-letter queue
 * instead of running it.
 *
 * The row doesn't say whether an attempt is running, so we promise an effect only if SQS has made the message visible.
 */

import { tryCommit } from '../../../core/ports/commit.ts';
import type { StoreWrite } from '../../../core/ports/store.ts';
import { tables } from '../../../core/stored/names.ts';
import { failureRowKey } from '../../../core/stored/queue-keys.ts';
import { elapsed } from '../../../core/time.ts';
import { checkReason } from '../../../jobs/client/operator-actions.ts';
import type { CatalogQueue } from '../../../plan/catalog.ts';
import type { Failing } from '../../../queues/failure-rows.ts';
import type { ActionOutcome } from '../action.ts';
import { formatAge, formatDistance } from '../format.ts';
import type { ActionPreview } from '../operation.ts';
import type { Source } from '../source.ts';
import { code, joinSentences, listPresent, say, type Text } from '../text.ts';
import { unfinishedMessageWarning } from '../unfinished-lists.ts';
import { findMessage, isStandardQueue, safetyMargin } from './failing-messages.ts';
import { findQueue, getSqsName } from './find-queue.ts';
import { isQueuePaused } from './queues.ts';
import type { FailingMessageView } from './views.ts';

/** Retries or skips the first message of a group. */
interface MessageAction {
  readonly kind: 'retry-message' | 'skip-message';
  readonly queue: string;
  /** In a standard queue, which has no groups, this is the message's id. */
  readonly group: string;
  /**
   * The message that the operator saw. If a different message is now the first of the group, the action does nothing.
   *
   * @default whichever message is first
   */
  readonly messageId?: string | undefined;
  /** Why the operator skips the message. The reason is included in the dead letter. */
  readonly reason?: string | undefined;
}

export async function previewMessageAction(
  source: Source,
  action: MessageAction,
): Promise<ActionPreview<never>> {
  checkReason(action.reason);
  const { queue, message, subject, refusal } = await findFirstMessage(source, action);
  const isSkip = action.kind === 'skip-message';
  const verb = isSkip ? 'Skip' : 'Retry';
  return {
    title: `${verb} the ${subject}?`,
    button: verb,
    effects: message ? await listEffects(source, queue, message, isSkip) : [refusal.message],
    isPossible: message !== undefined,
    would: message ? 'done' : refusal.kind,
  };
}

async function listEffects(
  source: Source,
  queue: CatalogQueue,
  { id, error, group, hasUnfinishedList }: FailingMessageView,
  isSkip: boolean,
): Promise<readonly Text[]> {
  const subject = say`The message ${id}, which has failed with ${code(error)},`;
  const pause =
    (await isQueuePaused(source, queue)) &&
    say`The queue ${queue.name} is paused, so nothing happens until you resume it.`;
  if (!isSkip)
    return listPresent(
      pause,
      say`${subject} runs again without waiting for its next attempt.`,
      say`If an attempt is already running, for example after an earlier retry, this changes nothing.`,
      group !== undefined && say`If it fails again, the rest of its group keeps waiting.`,
    );
  return listPresent(
    hasUnfinishedList && unfinishedMessageWarning,
    say`${subject} becomes a dead letter without running again.`,
    group !== undefined &&
      say`The later messages of its group then run without it. If you redrive it afterwards, it can overwrite their work.`,
    pause,
    say`If the message is running at this moment, that attempt may still succeed.`,
    say`The new dead letter fires the alarm ${code('DeadLetters')}.`,
  );
}

export async function applyMessageAction(
  source: Source,
  action: MessageAction,
): Promise<ActionOutcome> {
  checkReason(action.reason);
  const { queue, message, subject, refusal } = await findFirstMessage(source, action);
  const isSkip = action.kind === 'skip-message';
  if (message === undefined) return refusal;
  if (isSkip && !(await saveSkip(source, queue, message.id, action.reason))) return refusal;

  const isPaused = await isQueuePaused(source, queue);
  const obstacle = await bringAttemptForward(source, queue, message.failing);
  return describeOutcome(subject, obstacle, { isSkip, isPaused });
}

function describeOutcome(
  subject: string,
  obstacle: string | undefined,
  { isSkip, isPaused }: { readonly isSkip: boolean; readonly isPaused: boolean },
): ActionOutcome {
  if (obstacle === undefined) {
    const effect = isSkip ? 'becomes a dead letter' : 'runs again';
    const when = isPaused ? 'after you resume its queue' : 'now';
    return { kind: 'done', message: say`The ${subject} ${effect} ${when}.` };
  }
  const pause = isPaused && say`Its queue is paused, so no new attempt begins until you resume it.`;
  const outcome = isSkip
    ? say`The ${subject} is marked as skipped, but not yet a dead letter, because ${obstacle}. If a running attempt succeeds, the skip has no effect. Otherwise the message becomes a dead letter at its next delivery.`
    : say`The ${subject} was not retried, because ${obstacle}. Unless a running attempt succeeds, the message is retried by itself.`;
  return { kind: isSkip ? 'done' : 'unchanged', message: joinSentences(outcome, pause) };
}

/** Finds the message to act on. If there is none, `message` is undefined, and `refusal` tells the operator why. */
async function findFirstMessage(source: Source, action: MessageAction) {
  const { kind, group, messageId } = action;
  const queue = await findQueue(source, action.queue);
  const first = (await findMessage(source, queue, group, messageId)).value;
  const message = (messageId ?? first?.id) === first?.id ? first : undefined;
  const subject = isStandardQueue(queue) ? `message ${group}` : `first message of group ${group}`;
  if (kind === 'retry-message' && message?.isSkipped) {
    const text = say`The ${subject} was skipped. Redrive it if it becomes a dead letter.`;
    return {
      queue,
      message: undefined,
      subject,
      refusal: { kind: 'refused', message: text } as const,
    };
  }
  return { queue, message, subject, refusal: describeMissing(queue, action) };
}

function describeMissing(queue: CatalogQueue, { group, messageId }: MessageAction): ActionOutcome {
  const which = isStandardQueue(queue) ? `with the id ${group}` : `of group ${group}`;
  return messageId === undefined
    ? { kind: 'refused', message: say`No message ${which} is failing in ${queue.name}.` }
    : { kind: 'stale', message: say`That message ${which} is no longer failing.` };
}

/** Marks the message's row as skipped. Returns false if the row is gone, because the message has left its queue. */
async function saveSkip(
  { backend }: Source,
  queue: CatalogQueue,
  id: string,
  reason = 'no reason was given',
) {
  const write: StoreWrite = {
    table: tables.messages,
    key: failureRowKey(getSqsName(queue), id),
    when: [{ kind: 'present', guard: 'still-failing' }],
    kind: 'update',
    set: { skipReason: reason },
  };
  return (await tryCommit(backend, [write])).kind === 'committed';
}

/**
 * Makes the message, and the messages behind it in its group, visible in SQS, unless the message may be running.
 * If it can't do that, it returns the reason, which follows the word "because".
 */
async function bringAttemptForward(
  source: Source,
  queue: CatalogQueue,
  failing: Failing,
): Promise<string | undefined> {
  const now = source.backend.clock.now();
  const { nextAttemptAt, runsUntil = now, receiptHandles } = failing;
  if (elapsed(nextAttemptAt, now) > safetyMargin)
    return `its next attempt was due ${formatDistance(nextAttemptAt, now)}, and may be running`;
  if (elapsed(now, nextAttemptAt) < safetyMargin)
    return 'its next attempt is about to begin or has begun';
  // The message may be running right now, although its row says that the next attempt is minutes away. A worker that
  // crashes can't update the row. So once a message has crashed, its next worker writes the row *before* it runs the
  // message, and sets `runsUntil` to the end of its own invocation. We must wait until then, or this could happen:
  // 1. Worker A is running the message.
  // 2. An operator makes the message visible, and SQS delivers it to worker B.
  // 3. B finishes the message and starts the next one of the group, while A is still running the first.
  if (now < runsUntil)
    return `an attempt may still be running. To bring the next one forward, repeat this in about ${formatAge(elapsed(now, runsUntil))}`;
  if (await source.queues.makeVisible(queue.address, receiptHandles)) return undefined;
  // SQS refuses a receipt handle if its message is already visible, or has been received again.
  return 'SQS refused to bring it forward, which usually means that an earlier retry is running or about to begin';
}
