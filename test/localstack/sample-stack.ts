import { readFileSync } from 'node:fs';
import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { CreateQueueCommand, GetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { type AwsSettings, onAws } from '../../lib/aws/index.ts';
import { relayStreamFilter } from '../../lib/core/resources.ts';
import type { Backend } from '../../lib/index.ts';
import { readStreamArn } from '../aws/support/deployment.ts';
import { createStandardQueue, readQueueArn } from '../aws/support/queues.ts';
import { createTestResources } from '../aws/support/resources.ts';
import { createZip } from '../aws/support/zip.ts';
import { bundleFunctions } from './bundle.ts';
import * as lambda from './lambda.ts';

/** The functions of the sample, deployed with their event source mappings. */
export interface SampleStack extends AsyncDisposable {
  readonly backend: Backend;
  /** The URL of an additional queue that receives all events. */
  readonly events: string;
  /** Invokes the sweeper, as a schedule does on AWS. */
  sweep(): Promise<unknown>;
}

/** Deploys the sample, with the given dataset files in its package. */
export async function deploySample(datasets: readonly string[]): Promise<SampleStack> {
  const { settings } = await createTestResources();
  const name = settings.bucket ?? '';
  const commands = await createQueue(`${name}-commands.fifo`);
  const events = await createQueue(`${name}-events.fifo`);
  const catalogue = await createQueue(`${name}-catalogue.fifo`);
  const deadLetters = await createQueue(`${name}-dead.fifo`);
  const wakeUps = await createStandardQueue();
  const targets = {
    'wake-ups': wakeUps,
    'commands-export': commands.url,
    events: await createTopic(`${name}-events.fifo`, [events.arn, catalogue.arn]),
    'dead-letters': deadLetters.url,
  };
  // The catalogue uses the spare table of the test resources.
  const { own = '', ...tables } = settings.tables ?? {};
  const sampleSettings = { ...settings, targets, tables: { ...tables, catalogue: own } };
  await deployFunctions(name, sampleSettings, datasets);
  const mappings = [
    await lambda.createMapping(commands.arn, `${name}-export`, { BatchSize: 10 }),
    await lambda.createMapping(catalogue.arn, `${name}-catalogue`, { BatchSize: 10 }),
    await lambda.createMapping(await readQueueArn(wakeUps), `${name}-timer`, { BatchSize: 10 }),
    await lambda.createMapping(await readStreamArn(tables['jobs']), `${name}-relay`, {
      BatchSize: 100,
      StartingPosition: 'TRIM_HORIZON',
      FilterCriteria: { Filters: [{ Pattern: JSON.stringify(relayStreamFilter) }] },
    }),
  ];
  return {
    backend: onAws(sampleSettings),
    events: events.url,
    sweep: () => lambda.invoke(`${name}-sweeper`, {}),
    async [Symbol.asyncDispose]() {
      for (const id of mappings) await lambda.deleteMapping(id);
      for (const entry of entries) await lambda.deleteFunction(`${name}-${entry}`);
    },
  };
}

const entries = ['export', 'relay', 'timer', 'sweeper', 'catalogue'] as const;

async function deployFunctions(
  name: string,
  { tables, bucket = '', targets }: AwsSettings,
  datasets: readonly string[],
): Promise<void> {
  const files = new Map(await bundleFunctions(entries));
  for (const dataset of datasets)
    files.set(`datasets/${dataset}`, readFileSync(`node_modules/vega-datasets/data/${dataset}`));
  const zip = createZip(files);
  const environment = {
    LANEKEEPER_TABLES: JSON.stringify(tables),
    LANEKEEPER_BUCKET: bucket,
    LANEKEEPER_TARGETS: JSON.stringify(targets),
    LANEKEEPER_JOBS: JSON.stringify({ export: 'defaults' }),
    // The path is relative to the package. The emulator sets the endpoint itself.
    DATASETS_FOLDER: 'datasets',
  };
  for (const entry of entries)
    await lambda.createFunction({ name: `${name}-${entry}`, entry, zip, environment });
}

/** Creates a FIFO topic, and subscribes the queues with raw message delivery. */
async function createTopic(Name: string, queues: readonly string[]): Promise<string> {
  const sns = new SNSClient({});
  const { TopicArn = '' } = await sns.send(
    new CreateTopicCommand({ Name, Attributes: { FifoTopic: 'true' } }),
  );
  for (const Endpoint of queues)
    await sns.send(
      new SubscribeCommand({
        TopicArn,
        Protocol: 'sqs',
        Endpoint,
        Attributes: { RawMessageDelivery: 'true' },
      }),
    );
  return TopicArn;
}

async function createQueue(QueueName: string): Promise<{ url: string; arn: string }> {
  const sqs = new SQSClient({});
  const { QueueUrl: url = '' } = await sqs.send(
    new CreateQueueCommand({
      QueueName,
      Attributes: {
        FifoQueue: 'true',
        DeduplicationScope: 'messageGroup',
        FifoThroughputLimit: 'perMessageGroupId',
        VisibilityTimeout: '180',
      },
    }),
  );
  const { Attributes } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: ['QueueArn'] }),
  );
  return { url, arn: Attributes?.QueueArn ?? '' };
}
