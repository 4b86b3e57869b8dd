import {
  CloudWatchClient,
  PutMetricAlarmCommand,
  type PutMetricAlarmInput,
  PutMetricDataCommand,
  SetAlarmStateCommand,
} from '@aws-sdk/client-cloudwatch';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { beforeAll, describe, expect, it } from 'vitest';
import { runDoctor } from '../../lib/aws/doctor/doctor.ts';
import { findDeadLetterArn, readQueueAttributes } from '../../lib/aws/queues.ts';
import { resolveQueueUrl } from '../../lib/aws/sqs-client.ts';
import { extractMetrics } from '../support/embedded-metrics.ts';
import {
  createAlarmTopic,
  createDeployment,
  runDoctorFunction,
  type TestDeployment,
} from './support/deployment.ts';
import { uniqueName } from './support/queues.ts';

const cloudWatch = new CloudWatchClient({});
const topic = await createAlarmTopic();

async function putMetric(Namespace: string, MetricName: string, dimensions: object, Value = 1) {
  const Dimensions = Object.entries(dimensions).map(([Name, value]) => ({ Name, Value: value }));
  const MetricData = [{ MetricName, Dimensions, Value, Timestamp: new Date(Date.now() - 120_000) }];
  await cloudWatch.send(new PutMetricDataCommand({ Namespace, MetricData }));
}

async function putAlarm(construct: string, changes: Partial<PutMetricAlarmInput> = {}) {
  const command = new PutMetricAlarmCommand({
    AlarmName: `${construct}/WritesAreRefused`,
    AlarmDescription: 'See docs/reference/alarms.md#refused-writes',
    AlarmActions: [topic],
    OKActions: [topic],
    Namespace: 'lanekeeper',
    MetricName: 'WritesAreRefused',
    Statistic: 'Sum',
    Period: 300,
    EvaluationPeriods: 1,
    Threshold: 1,
    ComparisonOperator: 'GreaterThanOrEqualToThreshold',
    ...changes,
  });
  await cloudWatch.send(command);
}

let deployment: TestDeployment;
beforeAll(async () => {
  deployment = await createDeployment();
});

describe('the doctor’s check of alarms', () => {
  async function check(construct: string) {
    const monitoring = { construct, alarms: ['WritesAreRefused'] };
    const { findings } = await runDoctor({ ...deployment.settings, monitoring });
    return findings;
  }

  it.each([
    [[], {}],
    [['alarm-muted'], { ActionsEnabled: false }],
    [['alarms-silent'], { AlarmActions: [], OKActions: [] }],
  ])('finds %j in an alarm with %j', async (codes, changes) => {
    const construct = uniqueName();
    await putAlarm(construct, changes);

    expect((await check(construct)).map(({ code }) => code)).toEqual(codes);
  });

  it('finds an alarm that was deleted', async () => {
    expect(await check(uniqueName())).toMatchObject([{ level: 'error', code: 'alarm-missing' }]);
  });

  it('names the consumer behind an alarm that fires', async () => {
    const construct = uniqueName();
    await putMetric('lanekeeper', 'write-refused', { construct });
    await putMetric('lanekeeper', 'write-refused', { construct, source: 'consumer-audit' });
    await putMetric('lanekeeper', 'gap-seen', { construct, source: 'consumer-mail' });
    // LocalStack evaluates a new alarm in the background. Its metric has no data, and that must not end the state below.
    await putAlarm(construct, { TreatMissingData: 'breaching' });
    const AlarmName = `${construct}/WritesAreRefused`;
    await cloudWatch.send(
      new SetAlarmStateCommand({ AlarmName, StateValue: 'ALARM', StateReason: 'test' }),
    );

    expect((await check(construct)).map(({ message }) => message)).toEqual([
      `the alarm "${AlarmName}" is firing (in the last 3 hours: write-refused in consumer-audit). See docs/reference/alarms.md#refused-writes`,
    ]);
  });
});

describe('the doctor’s function', () => {
  const monitoring = { construct: 'shop', attemptTimeouts: { 'commands-count': 3_600_000 } };
  const doctor = { monitoring };

  it('writes no metric for a healthy queue, and raises an alarm if it can’t check one', async () => {
    const { settings } = deployment;
    const mappings = { ...settings.mappings, 'commands-count': crypto.randomUUID() };

    const healthy = await runDoctorFunction(settings, doctor);
    const broken = await runDoctorFunction({ ...settings, mappings }, doctor);

    expect(extractMetrics(healthy)).toEqual([]);
    expect(extractMetrics(broken)).toContain('DoctorFindsProblem shop 1');
  });

  it('raises an alarm for a canary that was never sent', async () => {
    const { settings } = deployment;
    const mappings = { ...settings.mappings, 'commands-lanekeeper-canary': 'container' };

    const lines = await runDoctorFunction({ ...settings, mappings }, doctor);

    expect(extractMetrics(lines)).toContain('doctor-finding shop canary-never-sent 1');
  });

  it('turns the state of a queue and its function into the metrics of alarms', async () => {
    const { settings, name } = await createDeployment();
    const sqs = new SQSClient({});
    const url = settings.targets?.['commands-count'] ?? '';
    const deadLetterArn = findDeadLetterArn(await readQueueAttributes(sqs, url)) ?? '';
    const QueueUrl = await resolveQueueUrl(sqs, deadLetterArn);
    const message = { MessageBody: 'a', MessageGroupId: 'a', MessageDeduplicationId: 'a' };
    await sqs.send(new SendMessageCommand({ QueueUrl, ...message }));
    const queue = { QueueName: url.split('/').at(-1) };
    await putMetric('AWS/SQS', 'NumberOfMessagesReceived', queue);
    await putMetric('AWS/SQS', 'ApproximateAgeOfOldestMessage', queue, 900);
    await putMetric('AWS/Lambda', 'Errors', { FunctionName: name });

    const lines = await runDoctorFunction(settings, doctor);
    const mappings = { ...settings.mappings, 'commands-count': 'container' };
    const inContainer = await runDoctor({ ...settings, mappings, monitoring });

    expect(extractMetrics(lines)).toEqual(
      Object.entries({
        'queue-waiting': 'MessagesWait',
        'queue-dead-letters': 'DeadLetters',
        'function-errors': 'FunctionsFail',
      }).flatMap(([cause, alarm]) => [
        `${cause} shop 1`,
        `${cause} shop commands-count 1`,
        `${alarm} shop 1`,
      ]),
    );
    expect(inContainer.findings.filter(({ source }) => source)).toMatchObject([
      { code: 'queue-dead-letters' },
    ]);
  });
});
