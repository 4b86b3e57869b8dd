/*
 * Reads an SQS queue where Lambda doesn't do it for us, mainly for a worker that runs in a container. A *receiver*
 * receives the messages of one queue in Lambda's format, deletes them, and changes their visibility timeouts.
 */

import {
  ChangeMessageVisibilityBatchCommand,
  DeleteMessageBatchCommand,
  type Message,
  type MessageAttributeValue,
  ReceiveMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import type { SQSMessageAttribute, SQSRecord } from 'aws-lambda';
import { fatal, isFailure, transient } from '../../core/failures/failure.ts';
import { systemClock } from '../../core/invocation/system-clock.ts';
import type { Clock } from '../../core/ports/clock.ts';
import type { EntryResult, ReceiveRequest, Receiver } from '../../core/ports/receiver.ts';
import type { VisibilityChange } from '../../core/ports/visibility.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import {
  add,
  addDuration,
  type Duration,
  elapsed,
  min,
  seconds,
  toSeconds,
  zero,
} from '../../core/time.ts';
import { mapValues } from '../../core/values/json.ts';
import { type Connection, createClientConfig } from '../clients.ts';
import { getErrorName } from '../errors.ts';
import { HttpHandler } from '../http-handler.ts';
import {
  findDeadLetterArn,
  type QueueAttributes,
  readMaxReceiveCount,
  readQueueAttributes,
} from './queues.ts';
import { findResult, toVisibilityEntries } from './sqs-client.ts';

type ReceiverClock = Pick<Clock, 'now' | 'sleep'>;

/**
 * The least time that a receive takes if it returns no messages. An emulator or a proxy may ignore long polling, and
 * without this minimum, the worker would then poll an empty queue as fast as it can.
 */
const shortestEmptyReceive = seconds(1);

/**
 * Creates the SQS client for receivers. Its timeout allows for long polling, and it leaves retries to the worker.
 *
 * Unlike most of our clients, it doesn't limit parallel requests. Each queue can have a long poll in progress, and a
 * request that extends a running message's visibility timeout must never have to wait behind those polls.
 */
export function createReceiverClient(connection?: Connection): SQSClient {
  const request = add(durations.receiveWaitTime, durations.requestTimeout);
  const requestHandler = new HttpHandler({ request });
  return new SQSClient({ ...createClientConfig(connection, requestHandler), maxAttempts: 1 });
}

/**
 * Looks up a queue, and checks that we are allowed to delete its messages and to change their visibility.
 *
 * @throws Failure `queue-unknown`, `queue-unreachable` or `access-denied`
 */
export async function openReceiver(
  sqs: SQSClient,
  url: string,
  clock: ReceiverClock = systemClock,
): Promise<Receiver> {
  const attributes = await readQueueAttributes(sqs, url)
    .catch(explainReceiverError('GetQueueAttributes', url))
    .catch((cause) => {
      if (isFailure(cause)) throw cause;
      const message = `could not look up the queue at ${url} (${cause}). Check the network, the credentials and AWS_REGION`;
      throw transient('queue-unreachable', message, { cause });
    });
  const receiver = new SqsReceiver(sqs, url, attributes, clock);
  // Without these two permissions, every message would run again and again. So we test them now, with a made-up receipt
  // handle that affects no message. Only an error that `explainReceiverError` has turned into a `Failure`, such as a
  // denied access, stops the start.
  const receiptHandle = 'lanekeeper-permission-check';
  const probes = await Promise.allSettled([
    receiver.delete([receiptHandle]),
    receiver.changeVisibility([{ receiptHandle, timeout: zero }]),
  ]);
  for (const probe of probes)
    if (probe.status === 'rejected' && isFailure(probe.reason)) throw probe.reason;
  return receiver;
}

class SqsReceiver implements Receiver {
  readonly arn: string;
  readonly maxReceiveCount: number;
  readonly visibilityTimeout: Duration;
  readonly #url: string;
  readonly #sqs: SQSClient;
  readonly #clock: ReceiverClock;

  constructor(sqs: SQSClient, url: string, attributes: QueueAttributes, clock: ReceiverClock) {
    this.arn = attributes.QueueArn ?? '';
    this.maxReceiveCount = findDeadLetterArn(attributes)
      ? readMaxReceiveCount(attributes)
      : Number.POSITIVE_INFINITY;
    // 30 seconds is the default of SQS.
    this.visibilityTimeout = seconds(Number(attributes.VisibilityTimeout ?? 30));
    this.#url = url;
    this.#sqs = sqs;
    this.#clock = clock;
  }

  async receive(request: ReceiveRequest): Promise<readonly SQSRecord[]> {
    const command = new ReceiveMessageCommand({
      QueueUrl: this.#url,
      MaxNumberOfMessages: request.limit,
      VisibilityTimeout: toSeconds(request.visibilityTimeout),
      WaitTimeSeconds: toSeconds(request.waitTime),
      // SQS supports this id, which makes it safe to retry a receive, only for FIFO queues.
      ReceiveRequestAttemptId: this.arn.endsWith('.fifo') ? request.attemptId : undefined,
      MessageSystemAttributeNames: ['All'],
      MessageAttributeNames: ['All'],
    });
    const earliestEnd = addDuration(this.#clock.now(), min(request.waitTime, shortestEmptyReceive));
    const response = await this.#sqs
      .send(command)
      .catch(explainReceiverError('ReceiveMessage', this.#url));
    const messages = response.Messages ?? [];
    const pause = elapsed(this.#clock.now(), earliestEnd);
    if (messages.length === 0 && pause > 0) await this.#clock.sleep(pause);
    return messages.map((message) => toSqsRecord(message, this.arn));
  }

  async delete(receiptHandles: readonly string[]): Promise<readonly EntryResult[]> {
    const Entries = receiptHandles.map((ReceiptHandle, index) => ({
      Id: String(index),
      ReceiptHandle,
    }));
    const response = await this.#sqs
      .send(new DeleteMessageBatchCommand({ QueueUrl: this.#url, Entries }))
      .catch(explainReceiverError('DeleteMessage', this.#url));
    return Entries.map(({ Id }) => findResult(response, Id));
  }

  async changeVisibility(changes: readonly VisibilityChange[]): Promise<readonly EntryResult[]> {
    const Entries = toVisibilityEntries(this.#url, changes);
    const response = await this.#sqs
      .send(new ChangeMessageVisibilityBatchCommand({ QueueUrl: this.#url, Entries }))
      .catch(explainReceiverError('ChangeMessageVisibility', this.#url));
    return Entries.map(({ Id }) => findResult(response, Id));
  }
}

/** Returns a `catch` callback that adds advice to an error about a missing queue or permission, and rethrows. */
function explainReceiverError(action: string, url: string): (cause: unknown) => never {
  return (cause) => {
    const name = getErrorName(cause);
    if (/NonExistentQueue|QueueDoesNotExist/.test(name))
      throw fatal(
        'queue-unknown',
        `there is no queue at ${url}. Check the URL, and that AWS_REGION is the queue's region`,
        { cause },
      );
    if (name.startsWith('AccessDenied'))
      throw fatal(
        'access-denied',
        `the worker may not call sqs:${action} on ${url}. Give its role that permission, for example with grantWork`,
        { cause },
      );
    if (/^kms\.?AccessDenied/i.test(name))
      throw fatal(
        'access-denied',
        `the worker may not call kms:Decrypt on the key of ${url}. Give its role that permission, for example with grantWork, and check the key's policy`,
        { cause },
      );
    throw cause;
  };
}

export function toSqsRecord(message: Message, queueArn: string): SQSRecord {
  return {
    messageId: message.MessageId ?? '',
    receiptHandle: message.ReceiptHandle ?? '',
    body: message.Body ?? '',
    attributes: message.Attributes as unknown as SQSRecord['attributes'],
    messageAttributes: mapValues(message.MessageAttributes ?? {}, toLambdaAttribute),
    md5OfBody: message.MD5OfBody ?? '',
    eventSource: 'aws:sqs',
    eventSourceARN: queueArn,
    awsRegion: queueArn.split(':')[3] ?? '',
  };
}

function toLambdaAttribute(attribute: MessageAttributeValue): SQSMessageAttribute {
  const { DataType = 'String', StringValue, BinaryValue } = attribute;
  return {
    dataType: DataType,
    stringListValues: [],
    binaryListValues: [],
    ...(StringValue !== undefined && { stringValue: StringValue }),
    ...(BinaryValue !== undefined && { binaryValue: Buffer.from(BinaryValue).toString('base64') }),
  };
}
