/*
 * The checks of `lanekeeper doctor` for a deployment's CloudWatch alarms. Each problem is returned as a finding, whose
 * `repair` may hold an AWS CLI command that is printed after its message. Requests go through `access`, which adds
 * advice to their errors, such as the IAM permission that is missing.
 *
 * This file imports an optional SDK client, so load it with `import(…).catch(explainMissingClients)`.
 */

import {
  type AlarmHistoryItem,
  CloudWatchClient,
  DescribeAlarmHistoryCommand,
  type MetricAlarm,
  paginateDescribeAlarms,
} from '@aws-sdk/client-cloudwatch';
import type { MonitoringSettings } from '../../aws/settings.ts';
import { isFailure } from '../../core/failures/failure.ts';
import { toFields } from '../../core/values/fields.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { listSubscriptions, readTopic } from './check-targets.ts';
import type { DoctorContext } from './context.ts';
import {
  collectFindings,
  createFinding,
  type Finding,
  formatAwsCall,
  type Resource,
} from './finding.ts';
import { addDelivery, allowsDelivery, type Delivery } from './policies.ts';

/** Checks that the alarms exist and can reach somebody. `lanekeeper status` says which of them fire. */
export async function checkAlarms(
  doctor: DoctorContext,
  { construct, alarms: ids = [] }: MonitoringSettings,
): Promise<readonly Finding[]> {
  const stack: Resource = { kind: 'stack', id: construct, names: [] };
  const cloudWatch = new CloudWatchClient(doctor.config);
  const names = ids.map((id) => `${construct}/${id}`);
  const found = await doctor.access(stack, 'cloudwatch:DescribeAlarms', () =>
    listAlarms(cloudWatch, `${construct}/`),
  );
  const alarms = found.filter(({ AlarmName = '' }) => names.includes(AlarmName));
  const actions = new Set(alarms.flatMap(({ AlarmActions = [] }) => AlarmActions));
  // An action is an ARN, whose third part names the service, as in `arn:aws:sns:…`.
  const topicArns = [...actions].filter((arn) => arn.split(':')[2] === 'sns');
  const deliveryChecks = [
    ...topicArns.map((arn) => checkTopic(doctor, arn, alarms)),
    checkHistory(doctor, cloudWatch, alarms),
  ];
  const findings = [
    ...names.flatMap((name) => checkAlarm(name, alarms)),
    // If one of these checks throws, we only warn, because the topic often belongs to another team or account.
    ...(await collectFindings(deliveryChecks, 'warning')),
  ];
  const silent = alarms.filter(({ AlarmActions = [] }) => AlarmActions.length === 0);
  if (silent.length > 0) {
    const problem = `has alarms that send no notification (${silent.length} of ${ids.length}). Set alarmTopic`;
    findings.push(createFinding(stack, 'alarms-silent', problem, 'warning'));
  }
  return findings;
}

async function listAlarms(client: CloudWatchClient, prefix: string): Promise<MetricAlarm[]> {
  const alarms: MetricAlarm[] = [];
  for await (const page of paginateDescribeAlarms({ client }, { AlarmNamePrefix: prefix }))
    alarms.push(...(page.MetricAlarms ?? []));
  return alarms;
}

function checkAlarm(name: string, alarms: readonly MetricAlarm[]): Finding[] {
  const resource: Resource = { kind: 'alarm', id: name, names: [] };
  const alarm = alarms.find(({ AlarmName }) => AlarmName === name);
  if (alarm === undefined) {
    const problem =
      'does not exist, and a deployment does not restore it. Create it again with the settings in the stack’s template';
    return [createFinding(resource, 'alarm-missing', problem)];
  }
  if (alarm.ActionsEnabled !== false) return [];
  const call = formatAwsCall('cloudwatch enable-alarm-actions', { 'alarm-names': name });
  const problem = 'has its actions disabled. Run';
  return [{ ...createFinding(resource, 'alarm-muted', problem, 'warning'), repair: [call] }];
}

/** Checks that the SNS topic with the ARN `id` exists, accepts the alarms' notifications, and has a subscriber. */
async function checkTopic(context: DoctorContext, id: string, alarms: readonly MetricAlarm[]) {
  const topic: Resource = { kind: 'topic', id, names: ['alarmTopic'] };
  try {
    const senders = alarms.filter(({ AlarmActions }) => AlarmActions?.includes(id));
    const findings = checkTopicAttributes(topic, await readTopic(context, topic), senders);
    // We list the subscriptions, because the subscription count in the topic's attributes is always 0 on LocalStack.
    if ((await listSubscriptions(context, topic)).length > 0) return findings;
    const problem =
      'has no confirmed subscription, so nobody hears of an alarm. Subscribe your pager or email address';
    return [...findings, createFinding(topic, 'alarm-topic-unheard', problem, 'warning')];
  } catch (error) {
    if (!isFailure(error, 'topic-missing')) throw error;
    const problem =
      'does not exist, so every alarm is silent. Create it, or deploy with another topic. Then repeat this check, because a new topic has no subscriptions';
    return [createFinding(topic, 'alarm-topic-missing', problem)];
  }
}

function checkTopicAttributes(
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

  if (refusedArn !== undefined) {
    // The suggested statement allows every alarm of the account and region, and not only the refused alarm.
    const anyAlarmArn = refusedArn.replace(/:alarm:.*/, ':alarm:*');
    const call = formatAwsCall('sns set-topic-attributes', {
      'topic-arn': topic.id,
      'attribute-name': 'Policy',
      'attribute-value': addDelivery(Policy, publishFor(anyAlarmArn)),
    });
    const problem =
      'has no policy that lets CloudWatch publish, so alarms are silent. Add a statement';
    findings.push({ ...createFinding(topic, 'alarm-topic-refuses', problem), repair: [call] });
  }
  if (KmsMasterKeyId?.endsWith('alias/aws/sns')) {
    const problem =
      'is encrypted with the key alias/aws/sns, which CloudWatch may not use, so every alarm is silent. Use a key of your own that allows kms:Decrypt and kms:GenerateDataKey* for cloudwatch.amazonaws.com';
    findings.push(createFinding(topic, 'alarm-topic-key-unusable', problem));
  }
  return findings;
}

/**
 * Checks in the alarm history that the latest notification was sent. This finds problems that the checks above miss,
 * such as a restrictive KMS key policy or an explicit Deny. All alarms notify the same topic, so we read only the
 * history of the alarm whose state changed last.
 */
async function checkHistory(
  { access }: DoctorContext,
  cloudWatch: CloudWatchClient,
  alarms: readonly MetricAlarm[],
): Promise<Finding[]> {
  // Our alarms notify when they change to ALARM or to OK, so even a new alarm notifies when it becomes OK. We skip
  // the alarms in INSUFFICIENT_DATA, because the change to that state sends no notification.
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

/** Returns a finding if the newest action in an alarm's history has failed. */
export function checkLatestAction(
  alarm: Resource,
  actions: readonly AlarmHistoryItem[],
): Finding[] {
  const [latest] = actions.toSorted((a, b) => Number(b.Timestamp) - Number(a.Timestamp));
  const { HistorySummary = '', HistoryData = '' } = latest ?? {};
  // The summary of a failed action begins with "Failed" (AWS knowledge center, article
  // "cloudwatch-receive-sns-for-alarm-trigger").
  if (!HistorySummary.startsWith('Failed')) return [];
  const reason = toFields(tryParseJson(HistoryData))['error'] ?? HistorySummary;
  const call = formatAwsCall('cloudwatch set-alarm-state', {
    'alarm-name': alarm.id,
    'state-value': 'ALARM',
    'state-reason': 'test',
  });
  const problem = `could not send its last notification (${reason}). Allow cloudwatch.amazonaws.com in the policies of the topic and its key, then send a test`;
  return [{ ...createFinding(alarm, 'alarm-action-failed', problem), repair: [call] }];
}
