import { SQSClient } from '@aws-sdk/client-sqs';
import { createClientConfig } from '../../../aws/clients.ts';
import { onAws } from '../../../aws/on-aws.ts';
import {
  type EnvironmentVariables,
  resolveBucket,
  resolveTables,
  resolveTargets,
} from '../../../aws/settings.ts';
import { describeQueue, type QueueAddress } from '../../../aws/sqs/queues.ts';
import { resolveQueueUrl } from '../../../aws/sqs/sqs-client.ts';
import { loadNames } from '../../../aws/stored-names.ts';
import { parseTargets } from '../../../aws/targets/targets.ts';
import { fatal } from '../../../core/failures/failure.ts';
import { environmentVariables } from '../../../core/resources/resources.ts';
import type { Resources } from './create-resources.ts';

/**
 * Finds existing resources by the environment variables. Each queue must be a target, under its `id`.
 *
 * @throws Failure `setting-missing`, `setting-malformed` or `target-unknown`
 */
export async function findResources(
  endpoint: string,
  env: EnvironmentVariables,
  wanted: readonly { readonly id: string; readonly localName: string }[],
): Promise<Resources> {
  const bucket = resolveBucket({}, env);
  const targets = await loadNames(
    resolveTargets({}, env),
    () => onAws({ endpoint, bucket }).bucket,
  );
  const sqs = new SQSClient(createClientConfig({ endpoint }));
  const queues: Record<string, QueueAddress> = {};
  for (const { id, localName } of wanted) {
    const target = parseTargets(targets).get(id);
    if (target?.kind !== 'queue') {
      const message = `${environmentVariables.targets} names no queue "${id}", but a function reads from it. Add the queue's URL or ARN`;
      throw fatal('target-unknown', message, { facts: { target: id } });
    }
    queues[localName] = await describeQueue(sqs, await resolveQueueUrl(sqs, target.address));
  }
  sqs.destroy();
  return { tables: resolveTables({}, env), bucket, targets, queues };
}
