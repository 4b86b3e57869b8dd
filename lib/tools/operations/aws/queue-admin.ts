import type { LambdaClient } from '@aws-sdk/client-lambda';
import {
  ChangeMessageVisibilityBatchCommand,
  DeleteMessageCommand,
  ReceiveMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import type { SQSRecord } from 'aws-lambda';
import { type Connection, createClientConfig } from '../../../aws/clients.ts';
import { getErrorName } from '../../../aws/errors.ts';
import { findDeadLetterArn, readQueueAttributes } from '../../../aws/sqs/queues.ts';
import { toSqsRecord } from '../../../aws/sqs/receiver.ts';
import { readQueueUrl, resolveQueueUrl } from '../../../aws/sqs/sqs-client.ts';
import { fatal } from '../../../core/failures/failure.ts';
import {
  inspectionTimeout,
  type Mapping,
  type QueueAdmin,
  type QueueDescription,
} from '../../../core/ports/queue-admin.ts';
import { maxMessagesPerRequest } from '../../../core/resources/queue-limits.ts';
import type { Instant } from '../../../core/time.ts';
import { explainMissingClients } from '../../optional-clients.ts';

/** The {@link QueueAdmin} for SQS and Lambda. Only the methods for mappings need `@aws-sdk/client-lambda`. */
export class SqsQueueAdmin implements QueueAdmin {
  readonly #connection: Connection;
  readonly #sqs: SQSClient;
  readonly #urls = new Map<string, string>();
  #lambda: LambdaClient | undefined;
  #lastResponseTime: Instant | undefined;

  constructor(connection: Connection = {}) {
    this.#connection = connection;
    this.#sqs = new SQSClient(createClientConfig(connection));
    this.#sqs.middlewareStack.add((next) => async (args) => {
      const result = await next(args);
      const { headers } = result.response as { headers?: Record<string, string> };
      this.#lastResponseTime = (Date.parse(headers?.['date'] ?? '') || undefined) as
        | Instant
        | undefined;
      return result;
    });
  }

  getLastResponseTime(): Instant | undefined {
    return this.#lastResponseTime;
  }

  async describe(queue: string): Promise<QueueDescription> {
    const attributes = await readQueueAttributes(this.#sqs, await this.#findUrl(queue)).catch(
      explainError('sqs:GetQueueAttributes', queue),
    );
    const delayed = Number(attributes.ApproximateNumberOfMessagesDelayed ?? 0);
    return {
      arn: attributes.QueueArn ?? '',
      waiting: Number(attributes.ApproximateNumberOfMessages) + delayed,
      inFlight: Number(attributes.ApproximateNumberOfMessagesNotVisible),
      deadLetterQueue: findDeadLetterArn(attributes),
    };
  }

  async receive(queue: string): Promise<readonly SQSRecord[]> {
    const command = new ReceiveMessageCommand({
      QueueUrl: await this.#findUrl(queue),
      MaxNumberOfMessages: maxMessagesPerRequest,
      VisibilityTimeout: inspectionTimeout / 1_000,
      // Without long polling, SQS asks only some of its servers, and may miss messages.
      WaitTimeSeconds: 1,
      MessageSystemAttributeNames: ['All'],
      MessageAttributeNames: ['All'],
    });
    const response = await this.#sqs.send(command).catch(explainError('sqs:ReceiveMessage', queue));
    return (response.Messages ?? []).map((message) => toSqsRecord(message, queue));
  }

  async delete(queue: string, ReceiptHandle: string): Promise<void> {
    const command = new DeleteMessageCommand({
      QueueUrl: await this.#findUrl(queue),
      ReceiptHandle,
    });
    await this.#sqs.send(command).catch(explainError('sqs:DeleteMessage', queue));
  }

  async makeVisible(queue: string, receiptHandles: readonly string[]): Promise<boolean> {
    let refused = 0;
    for (let start = 0; start < receiptHandles.length; start += maxMessagesPerRequest) {
      const Entries = receiptHandles
        .slice(start, start + maxMessagesPerRequest)
        .map((handle, index) => ({
          Id: String(index),
          ReceiptHandle: handle,
          VisibilityTimeout: 0,
        }));
      const QueueUrl = await this.#findUrl(queue);
      const { Failed = [] } = await this.#sqs
        .send(new ChangeMessageVisibilityBatchCommand({ QueueUrl, Entries }))
        .catch(explainError('sqs:ChangeMessageVisibility', queue));
      refused += Failed.length;
    }
    return refused === 0;
  }

  async listMappings(EventSourceArn: string): Promise<readonly Mapping[]> {
    const { sdk, client } = await this.#loadLambda();
    const mappings: Mapping[] = [];
    let Marker: string | undefined;
    do {
      const page = await client
        .send(new sdk.ListEventSourceMappingsCommand({ EventSourceArn, Marker }))
        .catch(explainError('lambda:ListEventSourceMappings', '*'));
      for (const { UUID = '', FunctionArn = '', State = '' } of page.EventSourceMappings ?? [])
        mappings.push({ id: UUID, functionArn: FunctionArn, state: State });
      Marker = page.NextMarker;
    } while (Marker);
    return mappings;
  }

  async listDisabledQueues(): Promise<readonly string[]> {
    const { sdk, client } = await this.#loadLambda();
    const arns: string[] = [];
    let Marker: string | undefined;
    for (let pages = 0; pages < 10; pages++) {
      const page = await client
        .send(new sdk.ListEventSourceMappingsCommand({ MaxItems: 100, Marker }))
        .catch(explainError('lambda:ListEventSourceMappings', '*'));
      for (const { EventSourceArn = '', State = '' } of page.EventSourceMappings ?? [])
        if (State.startsWith('Disabl')) arns.push(EventSourceArn);
      Marker = page.NextMarker;
      if (!Marker) return arns;
    }
    throw new Error('the account has too many event source mappings to list them all');
  }

  async setMappingEnabled(UUID: string, Enabled: boolean): Promise<void> {
    const { sdk, client } = await this.#loadLambda();
    await client
      .send(new sdk.UpdateEventSourceMappingCommand({ UUID, Enabled }))
      .catch(explainError('lambda:UpdateEventSourceMapping', `the event source mapping ${UUID}`));
  }

  async #findUrl(queue: string): Promise<string> {
    const lookUp = /^(https?|arn):/.test(queue) ? resolveQueueUrl : readQueueUrl;
    const url =
      this.#urls.get(queue) ??
      (await lookUp(this.#sqs, queue).catch(explainError('sqs:GetQueueUrl', queue)));
    this.#urls.set(queue, url);
    return url;
  }

  async #loadLambda() {
    const sdk = await import('@aws-sdk/client-lambda').catch(explainMissingClients);
    this.#lambda ??= new sdk.LambdaClient(createClientConfig(this.#connection));
    return { sdk, client: this.#lambda };
  }
}

function explainError(action: string, resource: string): (cause: unknown) => never {
  return (cause) => {
    const name = getErrorName(cause);
    if (/NonExistentQueue|QueueDoesNotExist/.test(name))
      throw fatal(
        'queue-unknown',
        `SQS has no queue "${resource}", or you may not call ${action} on it`,
        { cause },
      );
    if (!/^(kms\.?)?AccessDenied/i.test(name)) throw cause;
    const denied = /^kms/i.test(name) ? 'kms:Decrypt on the key of' : `${action} on`;
    const message = `you may not call ${denied} ${resource}. Allow it for your user or role`;
    throw fatal('access-denied', message, { cause });
  };
}
