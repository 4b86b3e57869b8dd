import { resolveTargets } from '../../aws/settings.ts';
import { parseTarget } from '../../aws/targets/targets.ts';
import { targets } from '../../core/resources/resources.ts';
import type { DoctorContext } from './context.ts';
import {
  type DoctorReport,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** Checks that events are encrypted. Jobs run without that, so it only warns. */
export async function checkEncryption(context: DoctorContext): Promise<DoctorReport> {
  // `checkResources` has already reported a topic that can't be read.
  return { findings: await checkTopic(context).catch(() => []), checked: [] };
}

async function checkTopic({ settings, config }: DoctorContext): Promise<Finding[]> {
  const TopicArn = resolveTargets(settings)[targets.events];
  if (TopicArn === undefined || parseTarget(targets.events, TopicArn).kind !== 'topic') return [];
  const { GetTopicAttributesCommand, SNSClient } = await import('@aws-sdk/client-sns');
  const command = new GetTopicAttributesCommand({ TopicArn });
  const { Attributes = {} } = await new SNSClient(config).send(command);
  if (Attributes['KmsMasterKeyId']) return [];
  const topic: Resource = { kind: 'topic', id: TopicArn, names: [targets.events] };
  const problem = `has no server-side encryption. Give it a key: aws sns set-topic-attributes --topic-arn ${TopicArn} --attribute-name KmsMasterKeyId --attribute-value alias/aws/sns`;
  return [toFinding('warning', resourceFailure(topic, 'topic-unencrypted', problem))];
}
