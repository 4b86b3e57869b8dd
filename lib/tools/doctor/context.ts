import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { S3Client } from '@aws-sdk/client-s3';
import { SQSClient } from '@aws-sdk/client-sqs';
import { type ClientConfig, createClientConfig } from '../../aws/clients.ts';
import { createS3Config, S3Bucket } from '../../aws/s3/s3-bucket.ts';
import {
  type DoctorSettings,
  type NameMap,
  resolveBucket,
  resolveTables,
  resolveTargets,
} from '../../aws/settings.ts';
import { type QueueAttributes, readQueueAttributes } from '../../aws/sqs/queues.ts';
import { loadNames } from '../../aws/stored-names.ts';
import { targets } from '../../core/resources/resources.ts';
import { DiagnosticHttpHandler, explainAccessError } from './access-errors.ts';
import type { Resource } from './finding.ts';

/** The settings and clients that the checks share. */
export interface DoctorContext {
  readonly settings: DoctorSettings;
  /** Carries the requests of all clients. Destroy it after the checks. */
  readonly requestHandler: DiagnosticHttpHandler;
  /** Configures the clients of optional services. */
  readonly config: ClientConfig;
  readonly dynamo: DynamoDBClient;
  readonly s3: S3Client;
  readonly sqs: SQSClient;
  /** Reads a queue only once, although several checks need it. SQS charges for each request. */
  readQueue(urlOrArn: string): Promise<QueueAttributes>;
  /** Runs a request that needs the given IAM permission. @throws Failure that names the resource and the fix */
  access<T>(resource: Resource, permission: string, request: () => Promise<T>): Promise<T>;
}

export function createDoctorContext(settings: DoctorSettings): DoctorContext {
  const requestHandler = new DiagnosticHttpHandler();
  const config = createClientConfig(settings, requestHandler);
  const sqs = new SQSClient(config);
  const queues = new Map<string, Promise<QueueAttributes>>();
  return {
    settings,
    requestHandler,
    config,
    dynamo: new DynamoDBClient(config),
    s3: new S3Client(createS3Config(config)),
    sqs,
    readQueue(urlOrArn) {
      const attributes = queues.get(urlOrArn) ?? readQueueAttributes(sqs, urlOrArn);
      queues.set(urlOrArn, attributes);
      return attributes;
    },
    async access(resource, permission, request) {
      try {
        return await request();
      } catch (error) {
        const region = await sqs.config.region().catch(() => 'no region');
        throw explainAccessError(error, resource, permission, region);
      }
    },
  };
}

/** Returns all entries of a map of targets or mappings, including those that are stored in the bucket. */
export function loadAllNames(
  { settings, config }: DoctorContext,
  names: NameMap,
): Promise<NameMap> {
  return loadNames(names, () => new S3Bucket(resolveBucket(settings), config));
}

/** Describes one of lanekeeper's own tables, given by its logical name. */
export function getTable({ settings }: DoctorContext, name: string): Resource {
  return { kind: 'table', id: resolveTables(settings)[name] ?? '', names: [name] };
}

/** Returns the names of the jobs that have a queue. */
export function listJobNames({ settings }: DoctorContext): readonly string[] {
  const prefix = targets.commands('');
  return Object.keys(resolveTargets(settings))
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length));
}
