// Sends a body to a queue as it is, without checking it against the queue's schema.

import { fatal, transient } from '../../../core/failures/failure.ts';
import { parseGroupId } from '../../../core/ids.ts';
import { countBytes } from '../../../core/values/json.ts';
import type { Call } from '../operation.ts';
import type { Source } from '../source.ts';
import { listPresent, say } from '../text.ts';
import { findQueue } from './find-queue.ts';

interface SendRequest {
  readonly queue: string;
  readonly body: string;
  readonly group?: string | undefined;
  /** The deduplication id. @default a new one */
  readonly id?: string | undefined;
}

/** Describes a message. Only that of a FIFO queue has a group and a deduplication id. */
export interface Sending extends Pick<SendRequest, 'group' | 'id'> {
  readonly bytes: number;
}

export async function previewSending(source: Source, request: SendRequest, call: Call) {
  const { sending } = await planSending(source, request, call);
  const effects = listPresent(
    say`The body is sent as it is. Only the handler checks it.`,
    request.id !== undefined &&
      say`SQS drops the message if its group has had this deduplication id in the last 5 minutes.`,
  );
  return {
    title: `Send a message to ${request.queue}?`,
    button: 'Send',
    effects,
    isPossible: true,
    // With this id, SQS drops the second message if the action's request is repeated.
    pins: { id: sending.id },
    sending,
  };
}

/** @throws Failure `message-refused` or `message-unconfirmed` */
export async function sendMessage(source: Source, request: SendRequest, call: Call) {
  const { arn, message, sending } = await planSending(source, request, call);
  const [result] = await source.backend.sender.send(arn, [message]);
  if (result?.kind === 'sent')
    return { kind: 'done', message: say`The message is sent.`, sending } as const;
  if (result?.kind === 'refused')
    throw fatal('message-refused', `SQS refuses the message: ${result.reason}`);
  const hint =
    sending.id === undefined
      ? 'If you send it again, the queue may get it twice'
      : `To try again without a duplicate, ${call.caller === 'console' ? 'use the deduplication id' : 'pass --id'} ${sending.id}`;
  throw transient(
    'message-unconfirmed',
    `SQS did not confirm the message, so it may or may not be in the queue: ${result?.reason}. ${hint}`,
  );
}

/** @throws Failure `usage-wrong`, `queue-unknown` or `group-id-invalid` */
async function planSending(source: Source, request: SendRequest, call: Call) {
  const { queue: name, body, group, id = source.backend.random.ulid() } = request;
  const queue = await findQueue(source, name);
  if (queue.kind === 'job')
    throw fatal(
      'usage-wrong',
      `"${name}" is the queue of a job, so a message would start nothing. Use "lanekeeper jobs submit ${queue.jobs.includes(name) ? name : 'NAME'} KEY --input JSON"`,
    );
  const { arn } = await source.queues.describe(queue.address);
  const isFifo = arn.endsWith('.fifo');
  checkFifoFields(request, isFifo, call);
  // The sender leaves out the group for a standard queue.
  const message = { id, groupId: parseGroupId(group ?? id), body };
  const sending: Sending = { ...(isFifo && { group, id }), bytes: countBytes(body) };
  return { arn, message, sending };
}

function checkFifoFields(
  { queue, group, id }: SendRequest,
  isFifo: boolean,
  { caller }: Call,
): void {
  const groupField = caller === 'console' ? 'a group' : '--group KEY';
  if (isFifo && group === undefined)
    throw fatal('usage-wrong', `"${queue}" is a FIFO queue, so ${groupField} is required`);
  if (!isFifo && (group ?? id) !== undefined)
    throw fatal('usage-wrong', `"${queue}" is a standard queue, so leave out --group and --id`);
}
