import { execFileSync } from 'node:child_process';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { type LifecycleRule, S3 } from '@aws-sdk/client-s3';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { readQueueAttributes } from '../../../lib/aws/sqs/queues.ts';
import { days } from '../../../lib/core/time.ts';
import { tryParseJson } from '../../../lib/core/values/json.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import {
  createDeployment,
  createFunction,
  createJobQueue,
  createMapping,
  queueMappingSettings,
} from '../../aws/support/deployment.ts';
import { readQueueArn, uniqueName } from '../../aws/support/queues.ts';

const sqs = new SQS({ useQueueUrlAsEndpoint: false });
const clients = { sqs, dynamodb: new DynamoDB({}), s3api: new S3({ forcePathStyle: true }) };
const { name, settings } = await createDeployment();

/** Lets a shell split a call of a repair, and sends the request that the AWS CLI would. */
async function runCommand(call: string): Promise<void> {
  const script = `printf '%s\\n' ${call}`;
  const [service = '', operation = '', ...args] = execFileSync('sh', ['-c', script], {
    encoding: 'utf8',
  })
    .trim()
    .split('\n');
  const toName = (text: string) => text.replace(/-+(\w)/g, (_, letter) => letter.toUpperCase());
  const input: Record<string, unknown> = {};
  while (args.length > 0) {
    const [flag = '', value = ''] = args.splice(0, 2);
    input[toName(flag)] = tryParseJson(value) ?? value;
  }
  await Reflect.get(clients, service)[toName(operation)](input);
}

/** Runs the command of each error, and returns the codes of the errors before and after. */
async function fixErrors(changes: DoctorSettings) {
  const findErrors = async () =>
    (await runDoctor({ ...settings, ...changes })).findings.filter(
      ({ level }) => level === 'error',
    );
  const errors = await findErrors();
  for (const call of errors.flatMap(({ repair = [] }) => repair)) await runCommand(call);
  return { before: errors.map(({ code }) => code), after: await findErrors() };
}

describe('the commands that the doctor prints', () => {
  it('give a table its stream, its indexes and its time to live', async () => {
    const jobs = uniqueName();
    await clients.dynamodb.createTable({
      TableName: jobs,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [
        { AttributeName: 'pk', KeyType: 'HASH' },
        { AttributeName: 'sk', KeyType: 'RANGE' },
      ],
      AttributeDefinitions: ['pk', 'sk'].map((AttributeName) => ({
        AttributeName,
        AttributeType: 'S',
      })),
    });

    const changes = { tables: { ...settings.tables, jobs }, mappings: {} };

    expect(await fixErrors(changes)).toEqual({
      before: ['stream-off', ...Array(4).fill('index-missing')],
      after: [],
    });
    const { findings } = await runDoctor({ ...settings, ...changes });
    expect(findings).toMatchObject([{ level: 'warning', code: 'time-to-live-off' }]);
    await runCommand(findings[0]?.repair?.[0] ?? '');
    expect((await runDoctor({ ...settings, ...changes })).findings).toEqual([]);
  });

  it('give a queue the limits that its function relies on', async () => {
    const worker = uniqueName();
    const limits = {
      timeout: 60_000,
      visibility: 360_000,
      batchSize: 10,
      maxReceiveCount: 700,
      retention: days(14),
      margin: 2_000,
    };
    await createFunction(worker, { LANEKEEPER_FUNCTION: JSON.stringify(limits) });
    const url = await createJobQueue({
      VisibilityTimeout: '60',
      MessageRetentionPeriod: '345600',
    });
    const orders = await createMapping(worker, await readQueueArn(url), queueMappingSettings);

    expect(await fixErrors({ mappings: { ...settings.mappings, orders } })).toEqual({
      before: ['queue-visibility-short', 'queue-retention-short', 'queue-receive-count'],
      after: [],
    });
  });

  it('let the topic send to both queues of a consumer, and keep their other statements', async () => {
    const sns = new SNS({});
    const own = { Effect: 'Allow', Principal: { AWS: '123456789012' }, Action: 'sqs:*' };
    const url = await createJobQueue({ Policy: JSON.stringify({ Statement: [own] }) });
    const { QueueArn = '', RedrivePolicy = '' } = await readQueueAttributes(sqs, url);
    const { TopicArn = '' } = await sns.createTopic({
      Name: `${uniqueName()}.fifo`,
      Attributes: { FifoTopic: 'true', KmsMasterKeyId: 'alias/aws/sns' },
    });
    await sns.subscribe({
      TopicArn,
      Protocol: 'sqs',
      Endpoint: QueueArn,
      Attributes: { RedrivePolicy },
    });
    const mapping = await createMapping(name, QueueArn, queueMappingSettings);

    const result = await fixErrors({
      targets: { ...settings.targets, events: TopicArn },
      mappings: { ...settings.mappings, 'consumer-audit': mapping },
    });

    expect(result).toEqual({ before: ['queue-refuses-topic', 'queue-refuses-topic'], after: [] });
    expect((await readQueueAttributes(sqs, url)).Policy).toContain(JSON.stringify(own));
  });

  it('disable only the lifecycle rule that would delete results', async () => {
    const expire = (ID: string, Prefix: string): LifecycleRule => ({
      ID,
      Status: 'Enabled',
      Filter: { Prefix },
      Expiration: { Days: 30 },
    });
    const LifecycleConfiguration = {
      Rules: [expire('logs', 'logs/'), expire("Ada's rule", 'res')],
    };
    await clients.s3api.putBucketLifecycleConfiguration({ Bucket: name, LifecycleConfiguration });

    expect(await fixErrors({})).toEqual({ before: ['bucket-objects-expire'], after: [] });
    expect(
      (await clients.s3api.getBucketLifecycleConfiguration({ Bucket: name })).Rules,
    ).toMatchObject([
      { ID: 'logs', Status: 'Enabled' },
      { ID: "Ada's rule", Status: 'Disabled' },
    ]);
  });
});
