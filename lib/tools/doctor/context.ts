import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { SQSClient } from '@aws-sdk/client-sqs';
import type { ClientConfig } from '../../aws/clients.ts';
import { S3Bucket } from '../../aws/s3/s3-bucket.ts';
import {
  type DoctorSettings,
  type NameMap,
  resolveBucket,
  resolveMappings,
  resolveTables,
  resolveTargets,
} from '../../aws/settings.ts';
import { type QueueAttributes, readQueueAttributes } from '../../aws/sqs/queues.ts';
import { loadNames } from '../../aws/stored-names.ts';
import { explainMissingClients } from '../optional-clients.ts';
import { explainAccessError } from './access-errors.ts';
import type { Resource } from './finding.ts';

/** The names and clients that the checks share. */
export interface DoctorContext {
  readonly tables: NameMap;
  /** Empty if the deployment has none. */
  readonly bucket: string;
  readonly targets: NameMap;
  readonly mappings: NameMap;
  /** Configures further clients. */
  readonly config: ClientConfig;
  readonly dynamo: DynamoDBClient;
  /** Runs a request that needs the given IAM permission. @throws Failure that names the resource and the fix */
  access<T>(resource: Resource, permission: string, request: () => Promise<T>): Promise<T>;
  /** Takes a queue whose id is its URL or ARN. */
  readQueue(queue: Resource): Promise<QueueAttributes>;
}

/** Also reads the names that are stored in the bucket. @throws Failure `setting-missing` or `setting-malformed` */
export async function createDoctorContext(
  settings: DoctorSettings,
  config: ClientConfig,
): Promise<DoctorContext> {
  const sqs = new SQSClient(config);
  const bucket = resolveBucket(settings);
  const loadAll = (names: NameMap) => loadNames(names, () => new S3Bucket(bucket, config));
  const access: DoctorContext['access'] = (resource, permission, request) =>
    request().catch(async (error: unknown) => {
      const region = await sqs.config.region().catch(() => 'no region');
      throw explainAccessError(error, resource, permission, region);
    });
  return {
    tables: resolveTables(settings),
    bucket,
    targets: await loadAll(resolveTargets(settings)),
    mappings: await loadAll(resolveMappings(settings)),
    config,
    dynamo: new DynamoDBClient(config),
    access,
    readQueue: (queue) =>
      access(queue, 'sqs:GetQueueAttributes and sqs:GetQueueUrl', () =>
        readQueueAttributes(sqs, queue.id),
      ),
  };
}

export const importSns = () => import('@aws-sdk/client-sns').catch(explainMissingClients);

export const importEventBridge = () =>
  import('@aws-sdk/client-eventbridge').catch(explainMissingClients);

/** Several names can stand for the same resource, which is then checked only once. */
export function groupById(ids: NameMap): readonly Omit<Resource, 'kind'>[] {
  return [...new Set(Object.values(ids))].map((id) => ({
    id,
    names: Object.keys(ids).filter((name) => ids[name] === id),
  }));
}
