import { type aws_cloudwatch as cloudwatch, RemovalPolicy } from 'aws-cdk-lib';
import { environmentVariables } from '../../core/resources.ts';
import type { Deployment } from '../deployment.ts';
import type { LanekeeperProps } from '../props.ts';
import { createAlarms, defineAlarms } from './alarms.ts';
import { createDashboard } from './dashboard.ts';
import { formatDimensions } from './metrics.ts';
import { explainMissingAlarms, isMonitored } from './settings.ts';

/** Adds metrics, alarms and a dashboard to a `Lanekeeper`, unless its props turn them off. */
export function addMonitoring(
  deployment: Deployment,
  props: LanekeeperProps,
): {
  readonly alarms: readonly cloudwatch.Alarm[];
  readonly dashboard: cloudwatch.Dashboard | undefined;
} {
  if (!isMonitored(props)) {
    explainMissingAlarms(deployment.scope, props);
    return { alarms: [], dashboard: undefined };
  }
  enableMetrics(deployment);
  const alarms = createAlarms(deployment.scope, defineAlarms(deployment), props);
  const hasDashboard = props.dashboard ?? props.removalPolicy !== RemovalPolicy.DESTROY;
  return { alarms, dashboard: hasDashboard ? createDashboard(deployment, alarms) : undefined };
}

function enableMetrics({ scope, builtIns, workers }: Deployment): void {
  const sources = [
    ...Object.entries(builtIns),
    ...workers.flatMap(({ planned, construct }) =>
      'function' in construct ? [[planned.id, construct.function] as const] : [],
    ),
  ];
  for (const [name, handler] of sources)
    handler?.addEnvironment(environmentVariables.metrics, formatDimensions(scope, name));
}
