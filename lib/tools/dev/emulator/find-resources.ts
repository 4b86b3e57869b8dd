import { SQSClient } from '@aws-sdk/client-sqs';
import { permanent } from '../../core/failure.ts';
import { environmentVariables } from '../../core/resources.ts';
import { createClientConfig } from '../clients.ts';
import { onAws } from '../on-aws.ts';
import { describeQueue, type QueueAddress } from '../queues.ts';
import {
  type EnvironmentVariables,
  resolveBucket,
  resolveTables,
  resolveTargets,
} from '../settings.ts';
import { resolveQueueUrl } from '../sqs-client.ts';
import { loadNames } from '../stored-names.ts';
import { parseTargets } from '../targets/targets.ts';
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
      throw permanent('target-unknown', message, { facts: { target: id } });
    }
    queues[localName] = await describeQueue(sqs, await resolveQueueUrl(sqs, target.address));
  }
  sqs.destroy();
  return { tables: resolveTables({}, env), bucket, targets, queues };
}
