/*
 * Describes the CloudWatch metrics that lanekeeper's functions write, for use in CDK alarms and dashboards. Each metric
 * has the dimension `construct`, which identifies the deployment. Most also have `name`, such as the name of a job.
 */

import { aws_cloudwatch as cloudwatch, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { settingFailure } from '../../core/failures/failure.ts';
import {
  type MetricDimensions,
  type MetricName,
  metricsByName,
  metricsOfDeployment,
  sanitizeConstructPath,
} from '../../core/telemetry/metric-names.ts';
import { type WatchedMetric, watchOwn } from '../../plan/alarms.ts';
import type { Plan } from '../../plan/plan.ts';

/**
 * Returns the name of a `Lanekeeper` or a `QueueFunction` in metrics and alarms, such as `shop/Lanekeeper`. The command
 * line's option `--stack` accepts the same form.
 */
export function getConstructName(scope: Construct): string {
  const { stackName, node } = Stack.of(scope);
  return `${stackName}${sanitizeConstructPath(scope.node.path.slice(node.path.length))}`;
}

/** Returns the value of the environment variable `LANEKEEPER_METRICS`, which makes a handler write metrics. */
export function formatDimensions(scope: Construct, name: string): string {
  const dimensions: MetricDimensions = { construct: getConstructName(scope), name };
  return JSON.stringify(dimensions);
}

export function createMetric({ dimensions, ...metric }: WatchedMetric): cloudwatch.Metric {
  return new cloudwatch.Metric({ ...metric, dimensionsMap: dimensions });
}

/**
 * Implements `Lanekeeper.metric`, which gives users one of lanekeeper's metrics for their alarms. `plan` lists the jobs
 * and functions of the deployment.
 * @throws Failure `setting-invalid` for a metric that no function writes, since an alarm on it would never fire
 */
export function findOwnMetric(
  { scope, plan }: { readonly scope: Construct; readonly plan: Plan },
  metric: MetricName,
  name: string | undefined,
): cloudwatch.Metric {
  const all = [...metricsByName, ...metricsOfDeployment];
  if (!all.includes(metric))
    throw settingFailure(
      `there is no metric ${JSON.stringify(metric)}. Use one of: ${all.join(', ')}`,
    );
  const names = listValidNames(plan, metric);
  if (names === undefined && name !== undefined)
    throw settingFailure(
      `the metric "${metric}" exists only for the whole deployment. Remove the second argument of metric(), ${JSON.stringify(name)}`,
    );
  if (names !== undefined && !names.some((each) => each === name))
    throw settingFailure(
      `the second argument of metric() must name the job, queue or function to measure, got ${typeof name === 'object' ? 'an object' : JSON.stringify(name)}. The metric "${metric}" exists for ${names.join(', ') || 'nothing in this config'}`,
    );
  // `watchOwn` adds lanekeeper's namespace, the dimensions and the statistic `Sum`.
  return createMetric(watchOwn(getConstructName(scope), metric, name));
}

/**
 * Lists the values of the dimension `name` with which a metric is written. Returns `undefined` for a metric of the
 * whole deployment, which doesn't have that dimension.
 */
function listValidNames(plan: Plan, metric: MetricName): readonly string[] | undefined {
  if (metricsOfDeployment.includes(metric)) return undefined;
  // `plan.workers` lists the workers of jobs, queues and consumers. It also has the built-in function `postgres`, which
  // sends the messages that were saved in PostgreSQL.
  const postgres = plan.workers.find(({ kind }) => kind === 'postgres');

  // `ran` counts the runs of lanekeeper's built-in functions. A project may not need all of them.
  if (metric === 'ran') {
    const { timer, cleanup, schedules } = plan.builtIns;
    return [timer, cleanup, schedules, postgres].flatMap((builtIn) => builtIn?.id ?? []);
  }

  const jobNames = plan.jobs.map(({ name }) => name);
  // `faults` and `blocked` also count problems with messages, so queues and consumers have them too.
  if (metric === 'faults' || metric === 'blocked') {
    const userWorkers = plan.workers.filter((worker) => worker !== postgres);
    return [...new Set([...jobNames, ...userWorkers.map(({ name }) => name)])];
  }
  // The remaining metrics count the outcomes of jobs.
  return [...new Set(jobNames)];
}
