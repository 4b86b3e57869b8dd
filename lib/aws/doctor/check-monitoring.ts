// This file imports an optional SDK client, so load it with `importOptional`.

import {
  CloudWatchClient,
  DescribeAlarmsCommand,
  GetMetricStatisticsCommand,
  type Metric,
  type MetricAlarm,
  paginateListMetrics,
} from '@aws-sdk/client-cloudwatch';
import { findSymptom, metricsNamespace } from '../../core/metrics.ts';
import { systemClock } from '../../invocation/system-clock.ts';
import { findDeadLetterArn } from '../queues.ts';
import type { MonitoringSettings } from '../settings.ts';
import { checkAlarmDelivery } from './check-alarm-delivery.ts';
import { queuePermissions } from './check-resources.ts';
import { checkWorker, type WorkerReader, type WorkerState } from './check-workers.ts';
import type { DoctorContext } from './context.ts';
import {
  catchAsFindings,
  type DoctorReport,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

interface MonitoringContext extends DoctorContext {
  readonly cloudWatch: CloudWatchClient;
  /** Its id is the dimension `construct` of the metrics, and the prefix of the alarms' names. */
  readonly stack: Resource;
}

/** Checks the alarms, and the recent metrics of each queue and function. */
export async function checkMonitoring(
  doctor: DoctorContext,
  { construct, alarms = [] }: MonitoringSettings,
  workers: readonly WorkerState[],
): Promise<DoctorReport> {
  const stack: Resource = { kind: 'stack', id: construct, names: [] };
  const context = { ...doctor, cloudWatch: new CloudWatchClient(doctor.config), stack };
  const findings: Finding[] = [];
  const checked = [`the messages, dead letters and recent metrics of ${workers.length} queues`];
  if (alarms.length > 0) {
    findings.push(...(await checkAlarms(context, alarms).catch(catchAsFindings)));
    checked.push(`${alarms.length} alarms`);
  }
  for (const worker of workers) {
    const check = checkWorker(worker, createWorkerReader(context, worker));
    findings.push(...(await check.catch(catchAsFindings)));
  }
  // A missing permission is the same for all queues.
  const distinct = new Map(findings.map((finding) => [finding.message, finding]));
  return { findings: [...distinct.values()], checked };
}

async function checkAlarms(context: MonitoringContext, ids: readonly string[]): Promise<Finding[]> {
  const { cloudWatch, stack } = context;
  const toName = (id: string) => `${stack.id}/${id}`;
  const { MetricAlarms = [] } = await context.access(stack, 'cloudwatch:DescribeAlarms', () =>
    cloudWatch.send(new DescribeAlarmsCommand({ AlarmNames: ids.map(toName) })),
  );
  const listCauses = () => listRecentCauses(cloudWatch, stack.id);
  const causes = MetricAlarms.some(isFiring)
    ? await context.access(stack, 'cloudwatch:ListMetrics', listCauses)
    : [];
  const findings = ids.flatMap((id) =>
    checkAlarm(
      { kind: 'alarm', id: toName(id), names: [] },
      MetricAlarms.find(({ AlarmName }) => AlarmName === toName(id)),
      causes.filter(({ symptom }) => symptom === id).map(({ text }) => text),
    ),
  );
  findings.push(...(await checkAlarmDelivery(context, MetricAlarms)));
  const silent = MetricAlarms.filter(({ AlarmActions = [] }) => AlarmActions.length === 0);
  if (silent.length === 0) return findings;
  const problem = `has alarms that send no notification (${silent.length} of ${ids.length}). Set alarmTopic`;
  return [...findings, toFinding('warning', resourceFailure(stack, 'alarms-silent', problem))];
}

const isFiring = ({ StateValue }: MetricAlarm): boolean => StateValue === 'ALARM';

export interface RecentCause {
  readonly metric: Metric;
  readonly symptom: string | undefined;
  /** As in `queue-waiting in commands-export`. */
  readonly text: string;
}

/** Functions never write a count of 0, so each metric that has recent data names a source that was affected. */
export async function listRecentCauses(
  client: CloudWatchClient,
  construct: string,
): Promise<readonly RecentCause[]> {
  const causes: RecentCause[] = [];
  const Dimensions = [{ Name: 'construct', Value: construct }];
  const filter = { Namespace: metricsNamespace, Dimensions, RecentlyActive: 'PT3H' } as const;
  for await (const { Metrics = [] } of paginateListMetrics({ client }, filter))
    for (const metric of Metrics) {
      const name = metric.MetricName ?? '';
      const source = metric.Dimensions?.find(({ Name }) => Name === 'source')?.Value;
      if (source !== undefined)
        causes.push({ metric, symptom: findSymptom(name), text: `${name} in ${source}` });
    }
  return causes;
}

function checkAlarm(
  resource: Resource,
  alarm: MetricAlarm | undefined,
  causes: readonly string[],
): Finding[] {
  if (alarm === undefined) {
    const problem =
      'does not exist, and a deployment does not restore it. Create it again with the settings in the stack’s template';
    return [toFinding('error', resourceFailure(resource, 'alarm-missing', problem))];
  }
  const { AlarmDescription = '' } = alarm;
  const reported = causes.length > 0 ? ` (in the last 3 hours: ${causes.join(', ')})` : '';
  const problems = {
    'alarm-firing': isFiring(alarm) && `is firing${reported}. ${AlarmDescription}`,
    'alarm-muted':
      alarm.ActionsEnabled === false &&
      `has its actions disabled. Run: aws cloudwatch enable-alarm-actions --alarm-names '${resource.id}'`,
  };
  return Object.entries(problems).flatMap(([code, problem]) =>
    problem ? toFinding('warning', resourceFailure(resource, code, problem)) : [],
  );
}

function createWorkerReader(
  { cloudWatch, readQueue, stack, access }: MonitoringContext,
  { attributes, functionName }: WorkerState,
): WorkerReader {
  const dimensions = {
    SQS: { Name: 'QueueName', Value: attributes.QueueArn?.split(':').at(-1) },
    Lambda: { Name: 'FunctionName', Value: functionName },
  };
  return {
    // GetMetricData would need fewer requests, but it is not part of the free tier (CloudWatch pricing).
    async readMetric(service, MetricName, statistic, window) {
      const now = systemClock.now();
      const command = new GetMetricStatisticsCommand({
        Namespace: `AWS/${service}`,
        MetricName,
        Dimensions: [dimensions[service]],
        Statistics: [statistic],
        StartTime: new Date(now - window),
        EndTime: new Date(now),
        Period: 60,
      });
      const send = () => cloudWatch.send(command);
      const { Datapoints = [] } = await access(stack, 'cloudwatch:GetMetricStatistics', send);
      const values = Datapoints.map((point) => point[statistic] ?? 0);
      return statistic === 'Sum' ? values.reduce((a, b) => a + b, 0) : Math.max(0, ...values);
    },
    async countDeadLetters() {
      const id = findDeadLetterArn(attributes);
      if (id === undefined) return 0;
      const read = () => readQueue(id);
      const counts = await access({ kind: 'queue', id, names: [] }, queuePermissions, read);
      return Number(counts.ApproximateNumberOfMessages ?? 0);
    },
  };
}
