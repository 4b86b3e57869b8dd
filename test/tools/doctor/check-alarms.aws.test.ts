import {
  CloudWatchClient,
  PutMetricAlarmCommand,
  type PutMetricAlarmInput,
  SetAlarmStateCommand,
} from '@aws-sdk/client-cloudwatch';
import { beforeAll, describe, expect, it } from 'vitest';
import { runDoctor } from '../../../lib/tools/doctor/doctor.ts';
import { listFiringAlarms } from '../../../lib/tools/operations/aws/firing-alarms.ts';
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
    // A test creates an alarm and sets it to ALARM. LocalStack then evaluates it in the background, finds no data,
    // and would reset it to INSUFFICIENT_DATA. With these two settings, an evaluation leaves the state alone.
    MetricName: 'never-written',
    TreatMissingData: 'ignore',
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

describe('the alarms that status reads', () => {
  it('are those of its own construct that fire', async () => {
    const construct = uniqueName();
    const states = [
      [`${construct}/invoice`, 'ALARM'],
      [`${construct}/payout`, 'OK'],
      [`${construct}2/invoice`, 'ALARM'],
    ] as const;
    for (const [path, StateValue] of states) {
      await putAlarm(path, { AlarmDescription: 'Work fails.', ActionsEnabled: false });
      const state = { AlarmName: `${path}/Failing`, StateValue, StateReason: 'a test' };
      await cloudWatch.send(new SetAlarmStateCommand(state));
    }

    const alarms = await listFiringAlarms(construct);

    expect(alarms).toMatchObject([
      { name: `${construct}/invoice/Failing`, description: 'Work fails.' },
    ]);
    expect(alarms[0]?.since).toBeGreaterThan(Date.parse('2025-01-01'));
  });
});
