import { fatal } from '../../../core/failures/failure.ts';
import { parseGroupId } from '../../../core/ids.ts';
import type { OutgoingMessage, Sender } from '../../../core/ports/sender.ts';
import type { ActionOutcome } from '../action.ts';
import type { Source } from '../source.ts';
import { findQueue } from './find-queue.ts';

/** Sends a body as it is, with a new deduplication id. A standard queue needs no group. */
export async function sendMessage(
  source: Source,
  { queue, group, body }: { queue: string; group?: string | undefined; body: string },
): Promise<ActionOutcome> {
  const { sender, random } = source.backend;
  const { arn } = await source.queues.describe((await findQueue(source, queue)).address);
  const id = random.ulid();
  await sendAndConfirm(sender, arn, { id, groupId: parseGroupId(group ?? id), body });
  return { kind: 'done', message: ['The message is sent.'] };
}

/** @throws Failure `message-refused` or `message-unconfirmed` */
export async function sendAndConfirm(
  sender: Sender,
  arn: string,
  message: OutgoingMessage,
): Promise<void> {
  const [result] = await sender.send(arn, [message]);
  if (result?.kind === 'sent') return;
  if (result?.kind === 'refused')
    throw fatal('message-refused', `SQS refuses the message: ${result.reason}`);
  const hint = arn.endsWith('.fifo')
    ? `. To try again without a duplicate, pass --id ${message.id}`
    : '. If you send it again, the queue may get it twice';
  throw fatal(
    'message-unconfirmed',
    `SQS did not confirm the message, so it may or may not be in the queue: ${result?.reason}${hint}`,
  );
}
