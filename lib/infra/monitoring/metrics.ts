import { aws_cloudwatch as cloudwatch, Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type MetricDimensions, metricsNamespace, type Symptom } from '../../core/metrics.ts';
import type { MetricName } from '../../core/telemetry-event.ts';

/** Names a `Lanekeeper` or a `QueueFunction` in metrics and alarms, in the form that `--stack` accepts. */
export function getConstructName(scope: Construct): string {
  const { stackName, node } = Stack.of(scope);
  return `${stackName}${toDimension(scope.node.path.slice(node.path.length))}`;
}

/** Returns the value of `LANEKEEPER_METRICS`, which makes a handler write metrics. */
export function formatDimensions(scope: Construct, source: string): string {
  const dimensions: MetricDimensions = {
    construct: getConstructName(scope),
    source: toDimension(source),
  };
  return JSON.stringify(dimensions);
}

/** A dimension must be ASCII (API reference of CloudWatch, "Dimension"), and a quote would end a dashboard's search. */
function toDimension(id: string): string {
  return id.replace(/[^\w./-]/g, '-');
}

/** Returns the total of a metric over all functions of a construct. */
export function getTotal(
  scope: Construct,
  metricName: MetricName | Symptom | 'timer-ran' | 'outbox-measured' | 'outbox-blocks',
  options: cloudwatch.MetricOptions = {},
): cloudwatch.Metric {
  return new cloudwatch.Metric({
    namespace: metricsNamespace,
    metricName,
    statistic: cloudwatch.Stats.SUM,
    ...options,
    dimensionsMap: { construct: getConstructName(scope), ...options.dimensionsMap },
  });
}
