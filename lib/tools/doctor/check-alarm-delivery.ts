// This file imports an optional SDK client, so load it with `importOptional`.

import {
  type AlarmHistoryItem,
  type CloudWatchClient,
  DescribeAlarmHistoryCommand,
  type MetricAlarm,
} from '@aws-sdk/client-cloudwatch';
import type { Subscription } from '@aws-sdk/client-sns';
import { importOptional } from '../../aws/clients.ts';
import { isFailure } from '../../core/failures/failure.ts';
import { tryParseJson } from '../../core/values/json.ts';
import type { DoctorContext } from './context.ts';
import {
  catchAsWarnings,
  type Finding,
  formatAwsCommand,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';
import { addDelivery, allowsDelivery, type Delivery } from './policies.ts';

interface DeliveryContext extends DoctorContext {
  readonly cloudWatch: CloudWatchClient;
}

/**
 * Checks that the notifications of alarms reach somebody. What can't be read is only a warning, because the topic often
 * belongs to another team or account.
 */
export async function checkAlarmDelivery(
  context: DeliveryContext,
  alarms: readonly MetricAlarm[],
): Promise<readonly Finding[]> {
  const actions = new Set(alarms.flatMap(({ AlarmActions = [] }) => AlarmActions));
  const topicChecks = [...actions]
    .filter((arn) => arn.split(':')[2] === 'sns')
    .map((arn) => {
      const senders = alarms.filter(({ AlarmActions }) => AlarmActions?.includes(arn));
      return readAndCheckTopic(context, arn, senders);
    });
  const checks = [...topicChecks, readAndCheckHistory(context, alarms)];
  return (await Promise.all(checks.map((check) => check.catch(catchAsWarnings)))).flat();
}

async function readAndCheckTopic(
  { config, access }: DoctorContext,
  TopicArn: string,
  alarms: readonly MetricAlarm[],
): Promise<Finding[]> {
  const { GetTopicAttributesCommand, ListSubscriptionsByTopicCommand, SNSClient } =
    await importOptional('@aws-sdk/client-sns', () => import('@aws-sdk/client-sns'));
  const topic: Resource = { kind: 'topic', id: TopicArn, names: ['alarmTopic'] };
  const sns = new SNSClient(config);
  try {
    const { Attributes = {} } = await access(topic, 'sns:GetTopicAttributes', () =>
      sns.send(new GetTopicAttributesCommand({ TopicArn })),
    );
    // The attributes have a count too, but on LocalStack it is always 0.
    const { Subscriptions = [] } = await access(topic, 'sns:ListSubscriptionsByTopic', () =>
      sns.send(new ListSubscriptionsByTopicCommand({ TopicArn })),
    );
    return [...checkTopic(topic, Attributes, alarms), ...checkSubscribers(topic, Subscriptions)];
  } catch (error) {
    if (!isFailure(error) || error.code !== 'topic-missing') throw error;
    const problem =
      'does not exist, so every alarm is silent. Create it, or deploy with another topic';
    return [toFinding('error', resourceFailure(topic, 'alarm-topic-missing', problem))];
  }
}

function checkTopic(
  topic: Resource,
  { Policy, KmsMasterKeyId }: Readonly<Record<string, string>>,
  alarms: readonly MetricAlarm[],
): Finding[] {
  const publishFor = (sourceArn: string): Delivery => ({
    service: 'cloudwatch',
    action: 'sns:Publish',
    targetArn: topic.id,
    sourceArn,
  });
  const refusedArn = alarms
    .map(({ AlarmArn = '' }) => AlarmArn)
    .find((arn) => !allowsDelivery(Policy, publishFor(arn)));
  const findings: Finding[] = [];
  const report = (level: Finding['level'], code: string, problem: string) =>
    findings.push(toFinding(level, resourceFailure(topic, code, problem)));

  if (refusedArn !== undefined) {
    const command = formatAwsCommand('sns set-topic-attributes', {
      'topic-arn': topic.id,
      'attribute-name': 'Policy',
      'attribute-value': addDelivery(
        Policy,
        publishFor(refusedArn.replace(/:alarm:.*/, ':alarm:*')),
      ),
    });
    const problem = `has no policy that lets CloudWatch publish, so alarms are silent. Add a statement: ${command}`;
    report('error', 'alarm-topic-refuses', problem);
  }
  if (KmsMasterKeyId?.endsWith('alias/aws/sns')) {
    const problem =
      'is encrypted with the key alias/aws/sns, which CloudWatch may not use, so every alarm is silent. Use a key of your own that allows kms:Decrypt and kms:GenerateDataKey* for cloudwatch.amazonaws.com';
    report('error', 'alarm-topic-key-unusable', problem);
  }
  return findings;
}

/** SNS lists an unconfirmed subscription with its state in place of the ARN. */
function checkSubscribers(topic: Resource, subscriptions: readonly Subscription[]): Finding[] {
  if (subscriptions.some(({ SubscriptionArn }) => SubscriptionArn?.startsWith('arn:'))) return [];
  const problem =
    'has no confirmed subscription, so nobody hears of an alarm. Subscribe your pager or email address';
  return [toFinding('warning', resourceFailure(topic, 'alarm-topic-unheard', problem))];
}

/**
 * The history shows what the topic's attributes can't, such as a key's policy or a denial. All alarms have the same
 * topic, so we read only the one whose state changed last. A new alarm notifies when it first becomes OK.
 */
async function readAndCheckHistory(
  { cloudWatch, access }: DeliveryContext,
  alarms: readonly MetricAlarm[],
): Promise<Finding[]> {
  const [latest] = alarms
    .filter(
      ({ AlarmActions = [], StateValue }) =>
        AlarmActions.length > 0 && StateValue !== 'INSUFFICIENT_DATA',
    )
    .toSorted((a, b) => Number(b.StateUpdatedTimestamp) - Number(a.StateUpdatedTimestamp));
  if (latest === undefined) return [];
  const alarm: Resource = { kind: 'alarm', id: latest.AlarmName ?? '', names: [] };
  const command = new DescribeAlarmHistoryCommand({
    AlarmName: alarm.id,
    HistoryItemType: 'Action',
    ScanBy: 'TimestampDescending',
  });
  const read = () => cloudWatch.send(command);
  const { AlarmHistoryItems = [] } = await access(alarm, 'cloudwatch:DescribeAlarmHistory', read);
  return checkLatestAction(alarm, AlarmHistoryItems);
}

/** The summary's wording is from AWS's knowledge center, article "cloudwatch-receive-sns-for-alarm-trigger". */
export function checkLatestAction(
  alarm: Resource,
  actions: readonly AlarmHistoryItem[],
): Finding[] {
  const [latest] = actions.toSorted((a, b) => Number(b.Timestamp) - Number(a.Timestamp));
  const { HistorySummary = '', HistoryData = '' } = latest ?? {};
  if (!HistorySummary.startsWith('Failed')) return [];
  const reason = Object(tryParseJson(HistoryData)).error ?? HistorySummary;
  const command = formatAwsCommand('cloudwatch set-alarm-state', {
    'alarm-name': alarm.id,
    'state-value': 'ALARM',
    'state-reason': 'test',
  });
  const problem = `could not send its last notification (${reason}). Allow cloudwatch.amazonaws.com in the policies of the topic and its key, then send a test: ${command}`;
  return [toFinding('error', resourceFailure(alarm, 'alarm-action-failed', problem))];
}
