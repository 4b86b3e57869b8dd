import { Annotations, RemovalPolicy } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { MonitoringSettings } from '../../aws/settings.ts';
import { assertRules } from '../../core/queue-limits.ts';
import { environmentVariables } from '../../core/resources.ts';
import { describeMonitoring, getMetricsSource } from '../../plan/environment.ts';
import type { Deployment } from '../deployment.ts';
import type { Lanekeeper } from '../lanekeeper.ts';
import type { LanekeeperProps, MonitoringProps, SharedProps } from '../props.ts';
import { createAlarms, defineAlarms } from './alarms.ts';
import { createDashboard } from './dashboard.ts';
import { formatDimensions, getConstructName } from './metrics.ts';

/**
 * Decides whether a construct gets metrics and alarms.
 * @throws Failure `settings-conflict` if they are turned off, but another setting needs them
 */
export function isMonitored(
  props: MonitoringProps & SharedProps & Pick<LanekeeperProps, 'dashboard' | 'canary'>,
): boolean {
  const { monitoring, removalPolicy, canary } = props;
  const neededBy = (['alarmTopic', 'dashboard'] as const).find((name) => props[name]);
  assertRules([
    {
      holds: monitoring !== false || neededBy === undefined,
      message: `${neededBy} has no effect with monitoring: false. Remove one of them`,
    },
  ]);
  return monitoring ?? (removalPolicy !== RemovalPolicy.DESTROY || Boolean(neededBy ?? canary));
}

/** Makes the synthesis say that a construct has no alarms, unless the user has asked for that. */
export function explainMissingAlarms(scope: Construct, { monitoring }: MonitoringProps): void {
  if (monitoring !== undefined) return;
  Annotations.of(scope).addInfo(
    'This construct has no alarms, because its removalPolicy is DESTROY. Set monitoring: true to get them, or false to hide this message.',
  );
}

/** Adds metrics, alarms and a dashboard to a `Lanekeeper`, unless its props turn them off. */
export function addMonitoring(
  deployment: Deployment,
  props: LanekeeperProps,
): Pick<Lanekeeper, 'alarms' | 'dashboard'> {
  if (!isMonitored(props)) {
    explainMissingAlarms(deployment.scope, props);
    return { alarms: [], dashboard: undefined };
  }
  enableMetrics(deployment);
  const alarms = createAlarms(deployment.scope, defineAlarms(deployment), props);
  const hasDashboard = props.dashboard ?? props.removalPolicy !== RemovalPolicy.DESTROY;
  return { alarms, dashboard: hasDashboard ? createDashboard(deployment, alarms) : undefined };
}

function enableMetrics({ scope, builtIns, allWorkers }: Deployment): void {
  const sources = [
    ...Object.entries(builtIns),
    ...allWorkers.flatMap(({ planned, construct }) =>
      'function' in construct ? [[getMetricsSource(planned), construct.function] as const] : [],
    ),
  ];
  for (const [name, handler] of sources)
    handler?.addEnvironment(environmentVariables.metrics, formatDimensions(scope, name));
}

/** Returns what the doctor needs to check a monitored `Lanekeeper`. */
export function getMonitoringSettings({ scope, plan }: Deployment): MonitoringSettings {
  return describeMonitoring(plan, getConstructName(scope));
}
