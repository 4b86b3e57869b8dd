/*
 * Lets the user's code send messages with an AWS SDK to the queues that `lanekeeper dev` keeps in memory. We implement
 * only the part of SQS's JSON protocol that this needs (SQS API reference, SendMessage and SendMessageBatch).
 *
 * We don't check a request's AWS credentials. Instead, a queue's URL ends in `/TOKEN/queues/NAME`, and TOKEN must be
 * equal to `token`, the secret of this `lanekeeper dev` process.
 */

import { randomUUID } from 'node:crypto';
import * as v from 'valibot';
import { fatal, isFailure } from '../../../core/failures/failure.ts';
import { md5 } from '../../../core/ids.ts';
import { seconds } from '../../../core/time.ts';
import { toFields } from '../../../core/values/fields.ts';
import { mapValues, tryParseJson } from '../../../core/values/json.ts';
import type { MemoryQueue } from '../../../local/sqs/fifo-queue.ts';
import { isEqualInConstantTime } from '../../constant-time.ts';
import type { MemoryServices } from './memory-services.ts';

const optionalText = v.optional(v.string());

const messageSchema = v.object({
  MessageBody: v.string(),
  MessageGroupId: optionalText,
  MessageDeduplicationId: optionalText,
  DelaySeconds: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(900)), 0),
  MessageAttributes: v.optional(
    v.record(
      v.string(),
      v.object({ DataType: v.string(), StringValue: optionalText, BinaryValue: optionalText }),
    ),
    {},
  ),
});

const batchSchema = v.object({
  Entries: v.pipe(v.array(v.looseObject({ Id: v.string() })), v.minLength(1), v.maxLength(10)),
});

export async function answerSqsRequest(
  services: MemoryServices,
  token: string,
  request: Request,
): Promise<Response> {
  const headers = { 'content-type': 'application/x-amz-json-1.0' };
  try {
    return Response.json(await runAction(services, token, request), { headers });
  } catch (error) {
    const { Code, Message } = toSqsError(error);
    const body = { __type: `com.amazonaws.sqs#${Code}`, message: Message };
    return Response.json(body, { status: 400, headers });
  }
}

async function runAction(services: MemoryServices, token: string, request: Request) {
  // Browsers send an `Origin` header with every POST, so this check blocks websites.
  if (request.headers.has('origin'))
    throw fatal(
      'AccessDenied',
      'lanekeeper dev refuses SQS requests from a browser, which it recognizes by the Origin header. Send the message from your server code instead',
    );
  const action = request.headers.get('x-amz-target') ?? 'a request without X-Amz-Target';
  if (!/^AmazonSQS\.SendMessage(Batch)?$/.test(action))
    throw fatal(
      'UnsupportedOperation',
      `lanekeeper dev supports only SQS's SendMessage and SendMessageBatch, got ${action}. For the rest of AWS, start it with --endpoint and an emulator`,
    );
  const input = tryParseJson(await request.text());
  const queue = findQueueByUrl(services, token, String(toFields(input)['QueueUrl']));
  return action.endsWith('Batch') ? sendBatch(queue, input) : sendMessage(queue, input);
}

function findQueueByUrl(services: MemoryServices, token: string, url: string): MemoryQueue {
  const [, theirToken = '', name] = /\/([^/]+)\/queues\/([^/]+)$/.exec(url) ?? [];
  if (!isEqualInConstantTime(theirToken, token))
    throw fatal(
      'AccessDenied',
      "the queue's URL has no valid access token. Use the whole URL, as lanekeeper dev prints it",
    );
  const queues = services.listQueues();
  const queue = queues.find((each) => each.name === name);
  if (queue !== undefined) return queue;
  const names = queues.map((known) => known.name).join(', ');
  throw fatal('QueueDoesNotExist', `there is no queue "${name}". Use one of: ${names}`);
}

function sendBatch(queue: MemoryQueue, input: unknown) {
  const response = { Successful: [] as object[], Failed: [] as object[] };
  for (const entry of parse(batchSchema, input).Entries) {
    try {
      response.Successful.push({ Id: entry.Id, ...sendMessage(queue, entry) });
    } catch (error) {
      response.Failed.push({ Id: entry.Id, SenderFault: true, ...toSqsError(error) });
    }
  }
  return response;
}

function sendMessage(queue: MemoryQueue, input: unknown) {
  const message = parse(messageSchema, input);
  if (queue.isFifo) checkFifoMessage(queue, message);
  const { messageId } = queue.send({
    body: message.MessageBody,
    // A message for a standard queue may have no group, in which case it gets a group of its own.
    group: message.MessageGroupId ?? randomUUID(),
    dedupId: message.MessageDeduplicationId ?? '',
    delay: seconds(message.DelaySeconds),
    attributes: mapValues(message.MessageAttributes, ({ DataType, StringValue, BinaryValue }) => ({
      dataType: DataType,
      ...(StringValue !== undefined && { stringValue: StringValue }),
      ...(BinaryValue !== undefined && { binaryValue: BinaryValue }),
    })),
  });
  return {
    MessageId: messageId,
    MD5OfMessageBody: md5(message.MessageBody),
    SequenceNumber: queue.isFifo ? queue.peek(messageId)?.sequenceNumber : undefined,
  };
}

function checkFifoMessage({ name }: MemoryQueue, message: v.InferOutput<typeof messageSchema>) {
  for (const field of ['MessageGroupId', 'MessageDeduplicationId'] as const)
    if (message[field] === undefined)
      throw fatal('MissingParameter', `${name} is a FIFO queue, so a message needs a ${field}`);
  if (message.DelaySeconds > 0)
    throw fatal('delay-invalid', `${name} is a FIFO queue, so leave out DelaySeconds`);
}

function parse<Schema extends v.GenericSchema>(schema: Schema, input: unknown) {
  const result = v.safeParse(schema, input);
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw fatal('request-invalid', `${v.getDotPath(issue) ?? 'the request'}: ${issue.message}`);
}

/**
 * Converts an error from `fatal` to SQS's format. SQS's own codes, such as `AccessDenied`, begin with a capital letter,
 * and we keep them. lanekeeper's codes, such as `delay-invalid`, all become `InvalidParameterValue`.
 */
function toSqsError(error: unknown) {
  if (!isFailure(error)) throw error;
  const Code = /^[A-Z]/.test(error.code) ? error.code : 'InvalidParameterValue';
  return { Code, Message: error.message };
}
