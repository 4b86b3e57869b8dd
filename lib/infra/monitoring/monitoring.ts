import { type aws_cloudwatch as cloudwatch, RemovalPolicy } from 'aws-cdk-lib';
import { environmentVariables } from '../../core/resources/environment.ts';
import { planAlarms } from '../../plan/alarms.ts';
import type { Deployment } from '../deployment/deployment.ts';
import { chooseNestedStack, needsNestedStacks } from '../lambda/nested-stacks.ts';
import type { LanekeeperProps } from '../props.ts';
import type { HandlerQueue } from '../queues/handler-queue.ts';
import { createAlarms, listWorkerNames } from './alarms.ts';
import { createDashboard } from './dashboard.ts';
import { formatDimensions, getConstructName } from './metrics.ts';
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
  const alarms = addAlarms(deployment, props);
  const hasDashboard = props.dashboard ?? props.removalPolicy !== RemovalPolicy.DESTROY;
  return { alarms, dashboard: hasDashboard ? createDashboard(deployment, alarms) : undefined };
}

function enableMetrics({ scope, builtIns, workers }: Deployment): void {
  const functions = [
    ...Object.entries(builtIns),
    ...workers.flatMap(({ planned, construct }) =>
      'function' in construct ? [[planned.name, construct.function] as const] : [],
    ),
  ];
  for (const [name, handler] of functions)
    handler?.addEnvironment(environmentVariables.metrics, formatDimensions(scope, name));
}

/** The alarms of a worker live in the same stack as its function. */
function addAlarms(deployment: Deployment, props: LanekeeperProps): readonly cloudwatch.Alarm[] {
  const { scope, plan, topic, workers } = deployment;
  const byId = new Map(workers.map(({ planned, construct }) => [planned.id, construct]));
  const getQueue = (id: string) => byId.get(id) as HandlerQueue;
  const planned = planAlarms(plan, {
    construct: getConstructName(scope),
    topic: topic?.topicName,
    getWorker: ({ id }) => listWorkerNames(getQueue(id)),
  });
  const isNested = needsNestedStacks(plan);
  return createAlarms(scope, planned, props, ({ worker }) =>
    isNested && worker !== undefined ? chooseNestedStack(scope, getQueue(worker)) : undefined,
  );
}
