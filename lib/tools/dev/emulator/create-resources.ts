import {
  CreateTableCommand,
  type CreateTableCommandInput,
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  DynamoDBClient,
  UpdateTableCommand,
  UpdateTimeToLiveCommand,
  waitUntilTableExists,
} from '@aws-sdk/client-dynamodb';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { CreateQueueCommand, SetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { createClientConfig } from '../../../aws/clients.ts';
import { getErrorName } from '../../../aws/errors.ts';
import { createS3Config } from '../../../aws/s3/s3-bucket.ts';
import type { NameMap } from '../../../aws/settings.ts';
import { describeQueue, type QueueAddress, type QueueAttributes } from '../../../aws/sqs/queues.ts';
import { fatal } from '../../../core/failures/failure.ts';
import {
  defaultKeySchema,
  type KeySchema,
  listKeyAttributes,
  resolveTable,
  type TableReference,
} from '../../../core/ports/table.ts';
import { formatKeys, listJobIndexes } from '../../../core/resources/table-rules.ts';
import { tables } from '../../../core/stored/names.ts';
import { toSeconds } from '../../../core/time.ts';
import { type ConfigDescription, deploysTenants } from '../../../plan/config/project.ts';
import type { PlannedQueue } from '../../../plan/topology.ts';
import { DiagnosticHttpHandler } from '../../doctor/access-errors.ts';
import { buildIndexInput } from '../../doctor/check-tables.ts';

interface ResourcePlan extends Partial<Pick<ConfigDescription, 'tenantSources'>> {
  readonly endpoint: string;
  /** The names of all resources start with it. */
  readonly prefix: string;
  /** Tables to create in addition to `jobs` and `messages`. */
  readonly tables: readonly TableReference[];
  readonly queues: readonly QueuePlan[];
  readonly topics: readonly string[];
}

/** The fields that SQS needs. */
type QueuePlan = Pick<
  PlannedQueue,
  'localName' | 'targetNames' | 'limits' | 'hasDeadLetters' | 'topic'
>;

export interface Resources {
  readonly tables: NameMap;
  readonly bucket: string;
  readonly targets: NameMap;
  /** By the `localName` of each queue. */
  readonly queues: Readonly<Record<string, QueueAddress>>;
}

/**
 * Creates the bucket, tables, topics and queues of a plan, unless they exist already.
 * Use it only with emulators: it sets up no encryption, backups or permissions.
 *
 * @throws Failure `endpoint-unreachable` or `table-keys-wrong`
 */
export async function createResources(plan: ResourcePlan): Promise<Resources> {
  const { prefix, endpoint } = plan;
  const config = createClientConfig({ endpoint }, new DiagnosticHttpHandler());
  const bucket = `${prefix}-results`;
  await createBucket(new S3Client(createS3Config(config)), bucket);
  const tableNames = await createTables(new DynamoDBClient(config), plan);

  const sqs = new SQSClient(config);
  const sns = new SNSClient(config);
  const addresses: Record<string, string> = {};
  for (const name of plan.topics)
    addresses[name] = await createTopic(sns, `${prefix}-${name}.fifo`);
  const queues: Record<string, QueueAddress> = {};
  for (const queuePlan of plan.queues) {
    const { localName, targetNames, topic } = queuePlan;
    const queue = await createPlannedQueue(sqs, prefix, queuePlan);
    queues[localName] = queue;
    for (const name of targetNames) addresses[name] = queue.url;
    if (topic !== undefined) await subscribeQueue(sns, String(addresses[topic]), queue.arn);
  }
  config.requestHandler.destroy();
  return { tables: tableNames, bucket, queues, targets: addresses };
}

async function createBucket(s3: S3Client, Bucket: string): Promise<void> {
  await s3.send(new CreateBucketCommand({ Bucket })).catch((error: unknown) => {
    if (getErrorName(error) !== 'BucketAlreadyOwnedByYou') throw error;
  });
}

async function createTables(client: DynamoDBClient, plan: ResourcePlan): Promise<NameMap> {
  const creations = [...new Set([...Object.values(tables), ...plan.tables])].map(async (table) => {
    const { name, timeToLiveAttribute, ...keys } = resolveTable(table);
    const TableName = `${plan.prefix}-${name}`;
    const definition =
      name === tables.jobs
        ? buildJobsTableInput(TableName, deploysTenants(plan))
        : buildTableInput(TableName, keys);
    await client.send(new CreateTableCommand(definition)).catch((error: unknown) => {
      if (getErrorName(error) !== 'ResourceInUseException') throw error;
      return updateTable(client, definition, plan.endpoint);
    });
    await waitUntilTableExists({ client, maxWaitTime: 60, minDelay: 1 }, { TableName });
    await enableTimeToLive(client, TableName, timeToLiveAttribute);
    return [name, TableName] as const;
  });
  return Object.fromEntries(await Promise.all(creations));
}

/** Asks first, because DynamoDB rejects the request if the time to live is enabled already. */
async function enableTimeToLive(client: DynamoDBClient, TableName: string, AttributeName: string) {
  const response = await client.send(new DescribeTimeToLiveCommand({ TableName }));
  if (response.TimeToLiveDescription?.TimeToLiveStatus?.startsWith('ENABL')) return;
  const TimeToLiveSpecification = { AttributeName, Enabled: true };
  await client.send(new UpdateTimeToLiveCommand({ TableName, TimeToLiveSpecification }));
}

/**
 * An emulator keeps its tables between runs. We add the indexes that a table needs by now, such as the index `tenant`,
 * but its keys can't be changed.
 */
async function updateTable(
  client: DynamoDBClient,
  wanted: CreateTableCommandInput,
  endpoint: string,
): Promise<void> {
  const { TableName, AttributeDefinitions, GlobalSecondaryIndexes = [] } = wanted;
  const { Table = {} } = await client.send(new DescribeTableCommand({ TableName }));
  if (formatKeys(Table) !== formatKeys(wanted))
    throw fatal(
      'table-keys-wrong',
      `the table "${TableName}" has the keys ${formatKeys(Table)}, but the config has ${formatKeys(wanted)}. Delete the table and its rows from the emulator, and then start "lanekeeper dev" again: aws dynamodb delete-table --table-name ${TableName} --region ${await client.config.region()} --endpoint-url ${endpoint}`,
    );
  const existing = Table.GlobalSecondaryIndexes?.map(({ IndexName }) => IndexName) ?? [];
  for (const Create of GlobalSecondaryIndexes) {
    if (existing.includes(Create.IndexName)) continue;
    const GlobalSecondaryIndexUpdates = [{ Create }];
    await client.send(
      new UpdateTableCommand({ TableName, AttributeDefinitions, GlobalSecondaryIndexUpdates }),
    );
  }
}

const attributeTypes = { string: 'S', number: 'N', binary: 'B' } as const;

export function buildTableInput(
  TableName: string,
  keys: KeySchema = defaultKeySchema,
): CreateTableCommandInput {
  const attributes = listKeyAttributes(keys);
  return {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: attributes.map(({ name }, index) => ({
      AttributeName: name,
      KeyType: index === 0 ? 'HASH' : 'RANGE',
    })),
    AttributeDefinitions: attributes.map(({ name, type }) => ({
      AttributeName: name,
      AttributeType: attributeTypes[type],
    })),
  };
}

/** The jobs table also has a stream and indexes. */
export function buildJobsTableInput(
  TableName: string,
  hasTenants = false,
): CreateTableCommandInput {
  const indexes = listJobIndexes(hasTenants);
  const table = buildTableInput(TableName);
  // Several indexes share a sort key, which must be defined only once.
  const indexKeys = indexes.flatMap(({ key, sortKeyType }) => [
    [key.pk, 'S'] as const,
    [key.sk, sortKeyType] as const,
  ]);
  return {
    ...table,
    AttributeDefinitions: table.AttributeDefinitions?.concat(
      [...new Map(indexKeys)].map(([AttributeName, AttributeType]) => ({
        AttributeName,
        AttributeType,
      })),
    ),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    GlobalSecondaryIndexes: indexes.map(buildIndexInput),
  };
}

async function createTopic(sns: SNSClient, Name: string): Promise<string> {
  const command = new CreateTopicCommand({ Name, Attributes: { FifoTopic: 'true' } });
  return (await sns.send(command)).TopicArn ?? '';
}

async function createPlannedQueue(
  sqs: SQSClient,
  prefix: string,
  { localName: name, limits, hasDeadLetters }: QueuePlan,
): Promise<QueueAddress> {
  const { visibility, retention, maxReceiveCount } = limits;
  const attributes = {
    VisibilityTimeout: String(toSeconds(visibility)),
    MessageRetentionPeriod: String(toSeconds(retention)),
  };
  if (!hasDeadLetters) return createQueue(sqs, `${prefix}-${name}`, attributes);
  const deadLetterName = name.replace(/(\.fifo)?$/, '-dead$1');
  const deadLetters = await createQueue(sqs, `${prefix}-${deadLetterName}`, attributes);
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: deadLetters.arn, maxReceiveCount });
  const queue = await createQueue(sqs, `${prefix}-${name}`, { ...attributes, RedrivePolicy });
  return { ...queue, deadLetters: deadLetters.url };
}

const fifoAttributes = {
  FifoQueue: 'true',
  DeduplicationScope: 'messageGroup',
  FifoThroughputLimit: 'perMessageGroupId',
};

/** Sets `attributes` in a second request, because CreateQueue fails if the queue exists with other values. */
async function createQueue(sqs: SQSClient, QueueName: string, attributes: QueueAttributes) {
  const Attributes = QueueName.endsWith('.fifo') ? fifoAttributes : {};
  const { QueueUrl = '' } = await sqs.send(new CreateQueueCommand({ QueueName, Attributes }));
  await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: attributes }));
  return describeQueue(sqs, QueueUrl);
}

/** With raw delivery, the body of a message is the event itself. */
async function subscribeQueue(sns: SNSClient, TopicArn: string, Endpoint: string): Promise<void> {
  const Attributes = { RawMessageDelivery: 'true' };
  await sns.send(new SubscribeCommand({ TopicArn, Endpoint, Protocol: 'sqs', Attributes }));
}
