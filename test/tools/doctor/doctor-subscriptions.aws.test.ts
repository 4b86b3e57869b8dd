import { CreateTopicCommand, SNSClient, SubscribeCommand } from '@aws-sdk/client-sns';
import { describe, expect, it } from 'vitest';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import {
  createDeployment,
  createJobQueue,
  createMapping,
  queueMappingSettings,
} from '../../aws/support/deployment.ts';
import { readQueueArn, uniqueName } from '../../aws/support/queues.ts';

const sns = new SNSClient({});
const { name, settings } = await createDeployment();
const Policy = JSON.stringify({
  Statement: {
    Effect: 'Allow',
    Principal: { Service: 'sns.amazonaws.com' },
    Action: 'sqs:SendMessage',
  },
});
const queueArn = await readQueueArn(await createJobQueue({ Policy }));
const mapping = await createMapping(name, queueArn, queueMappingSettings);
const deadLetterTargetArn = await readQueueArn(await createJobQueue({ Policy }));
const RedrivePolicy = JSON.stringify({ deadLetterTargetArn });

describe('the doctor’s check of a consumer', () => {
  it.each<[string, Record<string, string> | undefined, string[]]>([
    ['accepts a subscription with a dead-letter queue', { RedrivePolicy }, []],
    ['reports a missing subscription', undefined, ['error subscription-missing']],
    [
      'reports a subscription without a dead-letter queue',
      { RawMessageDelivery: 'true' },
      ['error subscription-without-dead-letters'],
    ],
    [
      'warns of a filter',
      { RedrivePolicy, FilterPolicy: '{"type":["count.failed"]}' },
      ['warning subscription-filter'],
    ],
  ])('%s', async (_, Attributes, expected) => {
    const { TopicArn = '' } = await sns.send(
      new CreateTopicCommand({
        Name: `${uniqueName()}.fifo`,
        Attributes: { FifoTopic: 'true', KmsMasterKeyId: 'alias/aws/sns' },
      }),
    );
    if (Attributes !== undefined)
      await sns.send(
        new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint: queueArn, Attributes }),
      );

    const { findings } = await runDoctor({
      ...settings,
      targets: { ...settings.targets, events: TopicArn },
      mappings: { ...settings.mappings, 'consumer-audit': mapping },
    });

    expect(findings.map(({ level, code }) => `${level} ${code}`)).toEqual([...expected]);
  });
});
