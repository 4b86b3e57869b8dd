import { DeleteMessageBatchCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { SQSRecord } from 'aws-lambda';
import { createClientConfig } from '../../../lib/aws/clients.ts';
import type { QueueAddress } from '../../../lib/aws/sqs/queues.ts';
import { toSqsRecord } from '../../../lib/aws/sqs/receiver.ts';

/** Receives and deletes messages as an event source mapping does. */
export class QueueSource {
  readonly #client: SQSClient;
  readonly #queue: QueueAddress;
  readonly #waitSeconds: number;

  /** @param waitSeconds - the wait time for long polling, which must be shorter than the request timeout */
  constructor(endpoint: string, queue: QueueAddress, waitSeconds = 3) {
    this.#client = new SQSClient(createClientConfig({ endpoint }));
    this.#queue = queue;
    this.#waitSeconds = waitSeconds;
  }

  /** Receives up to ten messages, or none if the wait time passes first. `signal` aborts the request. */
  async receive(signal: AbortSignal): Promise<readonly SQSRecord[]> {
    const command = new ReceiveMessageCommand({
      QueueUrl: this.#queue.url,
      MaxNumberOfMessages: 10,
      WaitTimeSeconds: this.#waitSeconds,
      MessageSystemAttributeNames: ['All'],
      MessageAttributeNames: ['All'],
    });
    const { Messages = [] } = await this.#client.send(command, { abortSignal: signal });
    return Messages.map((message) => toSqsRecord(message, this.#queue.arn));
  }

  async delete(records: readonly SQSRecord[]): Promise<void> {
    if (records.length === 0) return;
    const Entries = records.map(({ receiptHandle }, index) => ({
      Id: String(index),
      ReceiptHandle: receiptHandle,
    }));
    await this.#client.send(new DeleteMessageBatchCommand({ QueueUrl: this.#queue.url, Entries }));
  }

  close(): void {
    this.#client.destroy();
  }
}
