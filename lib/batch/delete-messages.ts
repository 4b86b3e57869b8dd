/*
 * Deletes the finished messages of a batch whose invocation is about to fail (see unknown-mapping.ts), so that they
 * don't run again. It needs only `sqs:DeleteMessage`, which Lambda requires of every function that reads a queue.
 */

// biome-ignore lint/style/noRestrictedImports: a bare `fifoHandler` has no backend, and nothing of lib/aws.
import type * as SqsSdk from '@aws-sdk/client-sqs';
import type { Context } from 'aws-lambda';
import { transient } from '../core/failures/failure.ts';
import { getRemainingTime } from '../core/invocation/handler-context.ts';
import type { Backend } from '../core/ports/backend.ts';
import { maxMessagesPerRequest } from '../core/resources/queue-limits.ts';
import { toFields } from '../core/values/fields.ts';
import type { Message } from './sqs-messages.ts';

/** How many milliseconds we wait for one request, because a function in a VPC may be unable to reach SQS. */
const longestWait = 5_000;

/**
 * Deletes messages of one queue. If that fails, it reports why, and doesn't throw.
 *
 * Each request has at most one message of a group, and a group stops at its first message that stays. That is because
 * SQS can fail any entry of a request, and a message that stayed would run again after the later ones that are gone.
 */
export async function deleteMessages(
  messages: readonly Message<string>[],
  lambdaContext: Context,
  { observe, clock }: Pick<Backend, 'observe' | 'clock'>,
): Promise<void> {
  const queue = messages[0]?.record.eventSourceARN ?? '';
  const [, , , Region, account, name] = queue.split(':');
  const waiting = [...Map.groupBy(messages, ({ groupId }) => groupId).values()];
  let sqs: SqsSdk.SQS | undefined;
  let reason: unknown;
  try {
    // Lambda provides the SDK. With its name in a variable, bundlers don't add it to a handler that may never need it.
    const sdkName = '@aws-sdk/client-sqs';
    const sdk: typeof SqsSdk = await import(/* webpackIgnore: true */ /* @vite-ignore */ sdkName);
    // The client chooses the host, so the URL only has to name the queue. `GetQueueUrl` would need another permission.
    sqs = new sdk.SQS({ useQueueUrlAsEndpoint: false });
    const QueueUrl = `${sqs.config.endpointProvider({ Region }).url}${account}/${name}`;
    while (waiting.length > 0) {
      const groups = waiting.splice(0, maxMessagesPerRequest);
      const Entries = groups.map((group, index) => ({
        Id: `${index}`,
        ReceiptHandle: group.shift()?.record.receiptHandle,
      }));
      // We leave half of the remaining time for failing the invocation.
      const wait = Math.min(longestWait, (getRemainingTime(lambdaContext) ?? Infinity) / 2);
      const options = { abortSignal: AbortSignal.timeout(Math.floor(wait)) };
      const { Failed = [] } = await sqs.deleteMessageBatch({ QueueUrl, Entries }, options);
      for (const { Id, Code } of Failed) {
        groups[Number(Id)] = [];
        reason = Code;
      }
      waiting.push(...groups.filter((group) => group.length > 0));
    }
  } catch (error) {
    // The errors of Node's sockets and imports are all named `Error`, so their code says more.
    const { code, name } = toFields(error);
    reason = code ?? name;
  }
  sqs?.destroy();
  if (reason === undefined) return;
  const failure = transient(
    'not-deleted',
    `finished messages will run again. Deleting failed with ${reason}`,
  );
  observe({ kind: 'queue-request-failed', at: clock.now(), queue, request: 'delete', failure });
}
