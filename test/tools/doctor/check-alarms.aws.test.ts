import {
  CloudWatchClient,
  PutMetricAlarmCommand,
  type PutMetricAlarmInput,
} from '@aws-sdk/client-cloudwatch';
import { beforeAll, describe, expect, it } from 'vitest';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import {
  createAlarmTopic,
  createDeployment,
  type TestDeployment,
} from '../../aws/support/deployment.ts';
import { uniqueName } from '../../aws/support/queues.ts';

const cloudWatch = new CloudWatchClient({});
const topic = await createAlarmTopic();

async function putAlarm(construct: string, changes: Partial<PutMetricAlarmInput> = {}) {
  const command = new PutMetricAlarmCommand({
    AlarmName: `${construct}/Failing`,
    AlarmActions: [topic],
    OKActions: [topic],
    Namespace: 'lanekeeper',
    MetricName: 'faults',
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
    const monitoring = { construct, alarms: ['Failing'] };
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
});
