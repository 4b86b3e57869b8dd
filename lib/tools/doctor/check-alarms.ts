// This file imports an optional SDK client, so load it with `importOptional`.

import {
  CloudWatchClient,
  type MetricAlarm,
  paginateDescribeAlarms,
} from '@aws-sdk/client-cloudwatch';
import type { MonitoringSettings } from '../../aws/settings.ts';
import { checkAlarmDelivery } from './check-alarm-delivery.ts';
import type { DoctorContext } from './context.ts';
import {
  type DoctorReport,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** Checks that the alarms exist and can reach somebody. `lanekeeper status` says which of them fire. */
export async function checkAlarms(
  doctor: DoctorContext,
  { construct, alarms: ids = [] }: MonitoringSettings,
): Promise<DoctorReport> {
  const stack: Resource = { kind: 'stack', id: construct, names: [] };
  const cloudWatch = new CloudWatchClient(doctor.config);
  const names = ids.map((id) => `${construct}/${id}`);
  const found = await doctor.access(stack, 'cloudwatch:DescribeAlarms', () =>
    listAlarms(cloudWatch, `${construct}/`),
  );
  const alarms = found.filter(({ AlarmName = '' }) => names.includes(AlarmName));
  const findings = [
    ...names.flatMap((name) => checkAlarm(name, alarms)),
    ...(await checkAlarmDelivery({ ...doctor, cloudWatch }, alarms)),
  ];
  const silent = alarms.filter(({ AlarmActions = [] }) => AlarmActions.length === 0);
  if (silent.length > 0) {
    const problem = `has alarms that send no notification (${silent.length} of ${ids.length}). Set alarmTopic`;
    findings.push(toFinding('warning', resourceFailure(stack, 'alarms-silent', problem)));
  }
  return { findings, checked: [`${ids.length} alarms`] };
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
    return [toFinding('error', resourceFailure(resource, 'alarm-missing', problem))];
  }
  if (alarm.ActionsEnabled !== false) return [];
  const problem = `has its actions disabled. Run: aws cloudwatch enable-alarm-actions --alarm-names '${name}'`;
  return [toFinding('warning', resourceFailure(resource, 'alarm-muted', problem))];
}
