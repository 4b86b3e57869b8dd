import {
  CreateTableCommand,
  DynamoDBClient,
  UpdateTimeToLiveCommand,
  waitUntilTableExists,
} from '@aws-sdk/client-dynamodb';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { type AwsSettings, onAws } from '../../../lib/aws/index.ts';
import type { Backend } from '../../../lib/index.ts';
import {
  buildJobsTableInput,
  buildTableInput,
} from '../../../lib/tools/dev/emulator/create-resources.ts';
import { uniqueName } from './queues.ts';
import { endpoint } from './real-aws.ts';

export interface TestResources {
  readonly settings: AwsSettings;
  readonly backend: Backend;
  /** Creates a backend that reaches the same resources through another endpoint, such as a proxy. */
  connectVia(endpoint: string, overrides?: AwsSettings): Backend;
}

/** Creates tables, a bucket and a queue. Their names are unique, so suites don't affect each other. */
export async function createTestResources({ hasTenants = false } = {}): Promise<TestResources> {
  const name = uniqueName();
  const dynamo = new DynamoDBClient({});
  const tables: Record<string, string> = {};
  for (const table of ['jobs', 'messages', 'own']) {
    tables[table] = `${name}-${table}`;
    const input =
      table === 'jobs'
        ? buildJobsTableInput(tables[table], hasTenants)
        : buildTableInput(tables[table]);
    await dynamo.send(new CreateTableCommand(input));
    const waiter = { client: dynamo, minDelay: 1, maxDelay: 2, maxWaitTime: 300 };
    await waitUntilTableExists(waiter, { TableName: tables[table] });
    const TimeToLiveSpecification = { AttributeName: 'ttl', Enabled: true };
    await dynamo.send(
      new UpdateTimeToLiveCommand({ TableName: tables[table], TimeToLiveSpecification }),
    );
  }
  await new S3Client({ forcePathStyle: Boolean(endpoint) }).send(
    new CreateBucketCommand({ Bucket: name }),
  );
  const { QueueUrl = '' } = await new SQSClient({}).send(
    new CreateQueueCommand({
      QueueName: `${name}.fifo`,
      Attributes: {
        FifoQueue: 'true',
        DeduplicationScope: 'messageGroup',
        FifoThroughputLimit: 'perMessageGroupId',
      },
    }),
  );
  const targets = { events: QueueUrl, 'job-count': QueueUrl, 'dead-letters': QueueUrl };
  const settings = { tables, bucket: name, targets };
  return {
    settings,
    backend: onAws(settings),
    connectVia: (url, overrides) => onAws({ ...settings, ...overrides, endpoint: url }),
  };
}
