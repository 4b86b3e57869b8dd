import { CloudWatchClient, PutMetricAlarmCommand } from '@aws-sdk/client-cloudwatch';
import { CreateTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import { CreateQueueCommand, SetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { findDeadLetterArn, readQueueAttributes } from '../../../lib/aws/sqs/queues.ts';
import { resolveQueueUrl } from '../../../lib/aws/sqs/sqs-client.ts';
import { checkLatestAction } from '../../../lib/tools/doctor/check-alarms.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import {
  createAlarmTopic,
  createDeployment,
  createJobQueue,
  createMapping,
  queueMappingSettings,
} from '../../aws/support/deployment.ts';
import { readQueueArn, uniqueName } from '../../aws/support/queues.ts';

const sqs = new SQSClient({});
const sns = new SNSClient({});
const { name, settings } = await createDeployment();

async function listFindings(changes: DoctorSettings) {
  return (await runDoctor({ ...settings, ...changes })).findings;
}

const listCodes = async (changes: DoctorSettings) =>
  (await listFindings(changes)).map(({ level, code }) => `${level} ${code}`);

/** Returns the settings of a deployment that also reads this queue. */
async function addReader(target: string, url: string, mappingSettings = {}) {
  const arn = await readQueueArn(url);
  const id = await createMapping(name, arn, { ...queueMappingSettings, ...mappingSettings });
  return {
    targets: { ...settings.targets, [target]: url },
    mappings: { ...settings.mappings, [target]: id },
  };
}

describe('the doctor’s check of an alarm topic', () => {
  async function createAlarm(topicArn: string): Promise<DoctorSettings> {
    const construct = uniqueName();
    const command = new PutMetricAlarmCommand({
      AlarmName: `${construct}/DeadLetters`,
      AlarmDescription: 'See docs/reference/alarms.md#deadletters',
      AlarmActions: [topicArn],
      OKActions: [topicArn],
      Namespace: 'lanekeeper',
      MetricName: 'DeadLetters',
      Statistic: 'Sum',
      Period: 300,
      EvaluationPeriods: 1,
      Threshold: 1,
      ComparisonOperator: 'GreaterThanOrEqualToThreshold',
    });
    await new CloudWatchClient({}).send(command);
    return { monitoring: { construct, alarms: ['DeadLetters'] } };
  }

  const withPolicy = (...Statement: object[]) => ({
    Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
  });
  const publish = { Action: 'sns:Publish', Resource: '*' };
  const requireTls = {
    Sid: 'RequireTls',
    ...publish,
    Effect: 'Deny',
    Principal: '*',
    Condition: { Bool: { 'aws:SecureTransport': 'false' } },
  };
  const allowAlarms = (prefix: string) => ({
    ...publish,
    Effect: 'Allow',
    Principal: { Service: 'cloudwatch.amazonaws.com' },
    Condition: { ArnLike: { 'aws:SourceArn': `arn:aws:cloudwatch:*:*:alarm:${prefix}*` } },
  });

  it.each<[string, Record<string, string>, string[]]>([
    ['accepts the default policy', {}, []],
    ['accepts a policy that admits CloudWatch', withPolicy(requireTls, allowAlarms('')), []],
    [
      'reports a policy that only demands TLS',
      withPolicy(requireTls),
      ['error alarm-topic-refuses'],
    ],
    [
      'reports a policy for other alarms',
      withPolicy(allowAlarms('billing')),
      ['error alarm-topic-refuses'],
    ],
    [
      'reports the key that AWS manages',
      { KmsMasterKeyId: 'alias/aws/sns' },
      ['error alarm-topic-key-unusable'],
    ],
  ])('%s', async (_, attributes, expected) => {
    expect(await listCodes(await createAlarm(await createAlarmTopic(attributes)))).toEqual(
      expected,
    );
  });

  it('reports a topic that was deleted, and warns of one without subscribers', async () => {
    const { TopicArn: topicArn = '' } = await sns.send(
      new CreateTopicCommand({ Name: uniqueName() }),
    );

    expect(await listCodes(await createAlarm(topicArn))).toEqual(['warning alarm-topic-unheard']);
    expect(await listFindings(await createAlarm(`${topicArn}-gone`))).toMatchObject([
      {
        level: 'error',
        code: 'alarm-topic-missing',
        // With only a new topic, the alarms would stay silent.
        message: expect.stringContaining('a new topic has no subscriptions'),
      },
    ]);
  });

  it('reports an action that failed, until a later one succeeds', () => {
    const alarm = { kind: 'alarm', id: 'shop/DeadLetters', names: [] } as const;
    const failed = {
      Timestamp: new Date(1_000),
      HistorySummary: 'Failed to execute action arn:aws:sns:eu-west-1:123456789012:on-call',
      HistoryData: '{"actionState":"Failed","error":"KMSAccessDeniedException"}',
    };
    const succeeded = {
      Timestamp: new Date(2_000),
      HistorySummary: 'Successfully executed action',
    };

    expect(checkLatestAction(alarm, [failed])).toMatchObject([
      { code: 'alarm-action-failed', message: expect.stringContaining('KMSAccessDeniedException') },
    ]);
    expect(checkLatestAction(alarm, [failed, succeeded])).toEqual([]);
  });
});

describe('the doctor’s check of the account’s concurrency', () => {
  it('warns if the queues may take all of it', async () => {
    const limit = (MaximumConcurrency: number) => ({ ScalingConfig: { MaximumConcurrency } });
    const check = async (concurrency: number) =>
      listFindings(await addReader('orders', await createJobQueue(), limit(concurrency)));

    expect(await check(50)).toEqual([]);
    expect(await check(1_000)).toMatchObject([
      {
        level: 'warning',
        code: 'concurrency-quota-low',
        repair: [expect.stringContaining('L-B99A9384')],
      },
    ]);
  });
});

describe('the doctor’s check of the size of messages', () => {
  it('reports a queue and a dead-letter queue that accept 256 KiB, each with its command', async () => {
    const Attributes = { MaximumMessageSize: '262144' };
    const url = await createJobQueue(Attributes);
    const deadLetterArn = findDeadLetterArn(await readQueueAttributes(sqs, url)) ?? '';
    const QueueUrl = await resolveQueueUrl(sqs, deadLetterArn);
    await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes }));

    expect(await listFindings(await addReader('job-count', url))).toMatchObject(
      [url, QueueUrl].map((queue) => ({
        code: 'queue-messages-small',
        repair: [
          expect.stringContaining(
            `${queue.split('/').at(-1)} --attributes '{"MaximumMessageSize":"1048576"}'`,
          ),
        ],
      })),
    );
  });
});

describe('the doctor’s check of a standard queue', () => {
  async function createStandardQueue(attributes: Record<string, string> = {}) {
    const Attributes = {
      VisibilityTimeout: '361',
      MessageRetentionPeriod: '1209600',
      ...attributes,
    };
    const { QueueUrl = '' } = await sqs.send(
      new CreateQueueCommand({ QueueName: uniqueName(), Attributes }),
    );
    return QueueUrl;
  }
  const createPair = async () => {
    const deadLetterTargetArn = await readQueueArn(await createStandardQueue());
    return createStandardQueue({
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1_000 }),
    });
  };

  it('accepts it for a handler of your own, also with large batches', async () => {
    const batches = { BatchSize: 100, MaximumBatchingWindowInSeconds: 1 };

    expect(await listCodes(await addReader('Uploads', await createPair(), batches))).toEqual([]);
  });

  it('refuses it for a job', async () => {
    expect(await listCodes(await addReader('job-count', await createPair()))).toEqual([
      'error queue-not-fifo',
    ]);
  });
});
