import { CreateTopicCommand, SNSClient } from '@aws-sdk/client-sns';
import { describe, expect, it } from 'vitest';
import type { DoctorSettings } from '../../../lib/aws/settings.ts';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import { uniqueName } from '../../aws/support/queues.ts';

async function findCodes(settings: DoctorSettings) {
  const { findings } = await runDoctor({ tables: {}, bucket: '', targets: {}, ...settings });
  return findings.map(({ level, code }) => `${level} ${code}`);
}

describe('the doctor', () => {
  it.each([
    ['warns of a topic without a key', {}, ['warning topic-unencrypted']],
    ['accepts a topic with the key of SNS', { KmsMasterKeyId: 'alias/aws/sns' }, []],
  ])('%s', async (_, key, expected) => {
    const input = { Name: `${uniqueName()}.fifo`, Attributes: { FifoTopic: 'true', ...key } };
    const { TopicArn = '' } = await new SNSClient({}).send(new CreateTopicCommand(input));

    expect(await findCodes({ targets: { events: TopicArn } })).toEqual(expected);
  });
});
