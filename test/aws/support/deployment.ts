import { CloudFormationClient, CreateStackCommand } from '@aws-sdk/client-cloudformation';
import { DescribeTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { EventBridgeClient, PutRuleCommand, PutTargetsCommand } from '@aws-sdk/client-eventbridge';
import {
  CreateEventSourceMappingCommand,
  type CreateEventSourceMappingCommandInput,
  CreateFunctionCommand,
  GetFunctionConfigurationCommand,
  LambdaClient,
  PutFunctionRecursionConfigCommand,
} from '@aws-sdk/client-lambda';
import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { relayStreamFilter } from '../../../lib/core/stored/names.ts';
import { readQueueArn, uniqueName } from './queues.ts';
import { createTestResources, type TestResources } from './resources.ts';
import { createZip } from './zip.ts';

export interface TestDeployment extends TestResources {
  readonly settings: DoctorSettings & { readonly mappings: Readonly<Record<string, string>> };
  readonly name: string;
}

const lambda = new LambdaClient({});

/**
 * Creates a healthy deployment: tables, a bucket, a function, and mappings for job messages, wake-ups and the stream.
 */
export async function createDeployment(): Promise<TestDeployment> {
  const resources = await createTestResources();
  const { settings } = resources;
  const name = settings.bucket ?? '';
  const queue = await createJobQueue();
  const { QueueUrl: wakeUps = '' } = await new SQSClient({}).send(
    new CreateQueueCommand({ QueueName: uniqueName(), Attributes: { VisibilityTimeout: '90' } }),
  );
  await createFunction(name, { LANEKEEPER_JOBS: '{"count":"defaults"}' });
  await putRule(name, 'ENABLED');
  const mappings = {
    'job-count': await createMapping(name, await readQueueArn(queue), queueMappingSettings),
    'wake-ups': await createMapping(name, await readQueueArn(wakeUps), { BatchSize: 10 }),
    relay: await createMapping(
      name,
      await readStreamArn(settings.tables?.['jobs']),
      streamMappingSettings,
    ),
  };
  const targets = { ...settings.targets, 'job-count': queue, 'wake-ups': wakeUps };
  return { ...resources, name, settings: { ...settings, targets, mappings } };
}

/** Creates or changes the rule that starts a function, under the function's name. Its next run is a day away. */
export async function putRule(Name: string, State: 'ENABLED' | 'DISABLED'): Promise<void> {
  const events = new EventBridgeClient({});
  const { FunctionArn } = await lambda.send(
    new GetFunctionConfigurationCommand({ FunctionName: Name }),
  );
  await events.send(new PutRuleCommand({ Name, State, ScheduleExpression: 'rate(1 day)' }));
  await events.send(
    new PutTargetsCommand({ Rule: Name, Targets: [{ Id: 'timer', Arn: FunctionArn }] }),
  );
}

/** Creates a FIFO queue with a dead-letter queue, and a visibility timeout of six function timeouts. */
export async function createJobQueue(overrides: Record<string, string> = {}): Promise<string> {
  const sqs = new SQSClient({});
  const createQueue = async (attributes: Record<string, string>): Promise<string> => {
    const { QueueUrl = '' } = await sqs.send(
      new CreateQueueCommand({
        QueueName: `${uniqueName()}.fifo`,
        Attributes: {
          FifoQueue: 'true',
          VisibilityTimeout: '360',
          MessageRetentionPeriod: '1209600',
          ...attributes,
        },
      }),
    );
    return QueueUrl;
  };
  const deadLetterTargetArn = await readQueueArn(await createQueue({}));
  const policy = { deadLetterTargetArn, maxReceiveCount: 1_000 };
  return createQueue({ RedrivePolicy: JSON.stringify(policy), ...overrides });
}

/** Creates a standard topic with one subscriber, and returns its ARN. */
export async function createAlarmTopic(Attributes: Record<string, string> = {}): Promise<string> {
  const sns = new SNSClient({});
  const { TopicArn = '' } = await sns.send(
    new CreateTopicCommand({ Name: uniqueName(), Attributes }),
  );
  const { QueueUrl = '' } = await new SQSClient({}).send(
    new CreateQueueCommand({ QueueName: uniqueName() }),
  );
  const Endpoint = await readQueueArn(QueueUrl);
  await sns.send(new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint }));
  return TopicArn;
}

export async function createFunction(
  FunctionName: string,
  Variables: Record<string, string> = {},
): Promise<void> {
  const code = Buffer.from('export const handler = async () => ({ batchItemFailures: [] });');
  await lambda.send(
    new CreateFunctionCommand({
      FunctionName,
      Runtime: 'nodejs24.x',
      Role: 'arn:aws:iam::000000000000:role/lanekeeper',
      Handler: 'index.handler',
      Code: { ZipFile: createZip(new Map([['index.mjs', code]])) },
      Timeout: 60,
      Environment: { Variables },
    }),
  );
  await lambda.send(
    new PutFunctionRecursionConfigCommand({ FunctionName, RecursiveLoop: 'Allow' }),
  );
}

type MappingSettings = Partial<CreateEventSourceMappingCommandInput>;

/** Returns the id of the new mapping. */
export async function createMapping(
  FunctionName: string,
  source: string,
  settings: MappingSettings,
): Promise<string> {
  const { UUID = '' } = await lambda.send(
    new CreateEventSourceMappingCommand({ FunctionName, EventSourceArn: source, ...settings }),
  );
  return UUID;
}

export const queueMappingSettings: MappingSettings = {
  BatchSize: 10,
  FunctionResponseTypes: ['ReportBatchItemFailures'],
};

export const streamMappingSettings: MappingSettings = {
  BatchSize: 100,
  StartingPosition: 'TRIM_HORIZON',
  MaximumRetryAttempts: 2,
  FilterCriteria: { Filters: [{ Pattern: JSON.stringify(relayStreamFilter) }] },
};

export async function readStreamArn(TableName: string | undefined): Promise<string> {
  const command = new DescribeTableCommand({ TableName });
  const { Table } = await new DynamoDBClient({}).send(command);
  return Table?.LatestStreamArn ?? '';
}

/** Creates a stack with the given outputs, and returns its name. */
export async function createStack(outputs: Readonly<Record<string, unknown>>): Promise<string> {
  const StackName = uniqueName();
  const TemplateBody = JSON.stringify({
    Resources: { Nothing: { Type: 'AWS::SQS::Queue' } },
    Outputs: Object.fromEntries(
      Object.entries(outputs).map(([key, value]) => [key, { Value: JSON.stringify(value) }]),
    ),
  });
  const client = new CloudFormationClient({});
  await client.send(new CreateStackCommand({ StackName, TemplateBody }));
  return StackName;
}
